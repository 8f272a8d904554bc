import { LENT_DIRECTORY } from '../../base/lent-directory.ts';
import { QUERIES_DIRECTORY } from '../../fuxi/query-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';

/** How long a query's files are kept: longer than any query runs, or any client keeps its uploads (in LENT_DIRECTORY). */
const KEPT_MS = 7 * 24 * 3_600_000;

/** Deletes old plans of queries started by Temporal clients, and the plans, results and uploads left by crashed processes. */
export async function removeOldQueries(pangu: Pick<PanguClient, 'glob' | 'rm'>, nowMs: number): Promise<void> {
  for (const directory of [QUERIES_DIRECTORY, LENT_DIRECTORY])
    for (const { path, modifiedAtMs } of await pangu.glob(`${directory}/*`, { directories: true }))
      if (modifiedAtMs < nowMs - KEPT_MS) await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
}
