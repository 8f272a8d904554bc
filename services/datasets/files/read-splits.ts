import type { PanguClient } from '../../pangu/contract.ts';
import type { Splits, SplitsFile } from '../../fuxi/contract.ts';
import type { LeftOut } from '../core/left-out.ts';
import { storageFailure } from '../../fuxi/runner/failures.ts';

export type PlannedFiles = SplitsFile & LeftOut;

export async function readSplits(pangu: PanguClient, splits: Splits): Promise<PlannedFiles> {
  if (typeof splits !== 'string') return splits;
  try {
    return JSON.parse((await pangu.readFile(splits)).toString('utf8'));
  } catch (error) {
    throw storageFailure(error, `read the list of splits ${splits}`);
  }
}
