import type { Frontend } from '../frontend.ts';
import { listTables } from '../store/catalogue.ts';
import { findExpired } from '../store/expire.ts';
import { listOpenTasks } from '../store/tasks.ts';
import type { OtsWorkDocument, OtsWorkKind, OtsWorkPort } from '../work-contract.ts';

/**
 * Starts workflows for unfinished exports, imports and restores ("tasks"), index backfills and TTL expiry. All OTS servers repeat this, in case one
 * dies or Temporal is down. `isCreating`: a task is still filling the table. `isFilled`: the index's backfill is complete.
 */
export async function startPendingWork({ store: { db }, nowMs }: Frontend, workflows: () => Promise<OtsWorkPort>): Promise<void> {
  const start = async (kind: OtsWorkKind, subject: OtsWorkDocument): Promise<void> =>
    (await workflows()).startOtsWork(kind, { user: 'ots', ...subject });
  for (const { id, kind, table } of await listOpenTasks(db)) await start(kind, { task: id, table });
  for (const table of await listTables(db)) {
    if (table.isCreating) continue;
    if (table.indexes.some(({ isFilled }) => !isFilled)) await start('addIndex', { table: table.name });
    if ((await findExpired(db, table, nowMs(), 1)).length > 0) await start('expire', { table: table.name });
  }
}
