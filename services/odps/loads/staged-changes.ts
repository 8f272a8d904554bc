/** The changes that the earlier tasks of a job have staged. Its later tasks read the published tables with these applied. */

import type { Database } from '../../base/database.ts';
import { GenerationCache } from '../../base/generation-cache.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { applyChange } from '../core/apply-change.ts';
import { checkExpected, type Mismatch } from '../core/check-expected.ts';
import type { StoredTable } from '../core/stored-table.ts';
import type { TableChange } from '../core/table-change.ts';
import { readManifest } from './manifest-files.ts';
import { readTargets } from './read-target.ts';

const MANIFESTS_CACHED = 2;

/** The changes of the manifests in these directories, by table. */
export type StagedChanges = (directories: readonly string[]) => Promise<Map<string, TableChange>>;

export function createStagedChanges(pangu: PanguClient): StagedChanges {
  const cached = new GenerationCache<TableChange[]>(MANIFESTS_CACHED);
  const read = async (directory: string): Promise<TableChange[]> => (await readManifest(pangu, { directory })).changes;
  return async (directories) => {
    const all = await Promise.all(directories.map((directory) => cached.orCompute(directory, () => read(directory))));
    return new Map(all.flat().map((change) => [change.table, change]));
  };
}

/** The table of each change as a commit would leave it now, or the first mismatch for which it would be refused. */
export async function readTablesAfter(
  db: Database,
  changes: readonly TableChange[],
): Promise<{ tables: StoredTable[] } | { mismatch: Mismatch; table: string }> {
  const targets = changes.length > 0 ? await readTargets(db, changes) : [];
  for (const [i, change] of changes.entries()) {
    const mismatch = checkExpected(targets[i], change);
    if (mismatch) return { mismatch, table: change.table };
  }
  return { tables: changes.map((change, i) => applyChange(targets[i], change, Date.now())) };
}
