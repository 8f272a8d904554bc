import type { PanguClient } from '../../pangu/contract.ts';
import type { Splits, SplitsFile } from '../contract.ts';
import type { LeftOut } from '../core/left-out.ts';
import { readFailure } from './input-failure.ts';

/** A task's input ranges ("splits"), with notes about the hidden files that were left out of them. */
export type PlannedFiles = SplitsFile & LeftOut;

/** Returns the input ranges of a task's instances, which `splits` has inline or names as a file in Pangu. */
export async function readSplits(pangu: PanguClient, splits: Splits): Promise<PlannedFiles> {
  if (typeof splits !== 'string') return splits;
  try {
    return JSON.parse((await pangu.readFile(splits)).toString('utf8'));
  } catch (error) {
    throw readFailure(error, `the list of splits ${splits}`);
  }
}
