import { storedPathsOf } from '../../../services/base/deletion-vectors.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';

/** Whether the file exists, and each of its chunks has a replica. For a deletion vector, that holds for its data file too. */
export async function hasReplicas(pangu: PanguClient, path: string): Promise<boolean> {
  const located = await Promise.all(storedPathsOf(path).map((stored) => pangu.locate(stored).catch(ignoreCodes('ENOENT'))));
  return located.every((chunks) => chunks?.every(({ nodes }) => nodes.length > 0));
}
