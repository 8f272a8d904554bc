import { existsSync, readFileSync } from 'node:fs';
import { tryOr } from '../../services/base/errors.ts';
import { clusterLayoutOf } from './layout.ts';

/**
 * Whether the `cluster.json` in a directory was written by hand, to use a cluster whose processes run elsewhere. No command may replace or delete
 * such a file.
 *
 * A launcher writes `launcher.json` before `cluster.json`, and deletes them in the opposite order. Also, its `cluster.json` lists processes, while
 * that of a multi-host cluster lists none.
 */
export function hasHandWrittenClusterFile(directory: string): boolean {
  const { clusterFile, recordFile } = clusterLayoutOf(directory);
  if (!existsSync(clusterFile)) return false;
  return !existsSync(recordFile) || namesNoProcess(clusterFile);
}

function namesNoProcess(clusterFile: string): boolean {
  // A damaged file next to a launcher's record is the launcher's.
  return tryOr(() => JSON.parse(readFileSync(clusterFile, 'utf8')).processes.length === 0, false);
}
