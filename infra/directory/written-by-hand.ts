import { existsSync, readFileSync } from 'node:fs';
import { tryOr } from '../../services/base/errors.ts';
import { clusterLayoutOf } from './layout.ts';

/**
 * Whether the `cluster.json` in a directory was written by hand, to use a cluster whose processes run elsewhere. No command may replace or delete
 * such a file. A launcher's own `cluster.json` always has a `launcher.json` (`recordFile`) beside it, which is written first and deleted last. It
 * also lists processes, while that of a multi-host cluster lists none.
 */
export function hasHandWrittenClusterFile(directory: string): boolean {
  const { clusterFile, recordFile } = clusterLayoutOf(directory);
  if (!existsSync(clusterFile)) return false;
  return !existsSync(recordFile) || namesNoProcess(clusterFile);
}

function namesNoProcess(clusterFile: string): boolean {
  // A damaged `cluster.json` next to a `launcher.json` counts as the launcher's.
  return tryOr(() => JSON.parse(readFileSync(clusterFile, 'utf8')).processes.length === 0, false);
}
