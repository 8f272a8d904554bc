import { messageOf } from '../../base/errors.ts';
import { OtsError } from '../contract.ts';
import type { ExportState, Snapshot } from '../core/copies/export.ts';
import type { Frontend } from '../frontend.ts';
import { findTables } from '../store/catalogue.ts';
import { holdSnapshot } from '../store/snapshots.ts';
import { findTask } from '../store/tasks.ts';

/** A held snapshot stops Postgres from vacuuming any table. So an export that is paused for longer than this loses its snapshot, and starts over. */
export const IDLE_MS_MAX = 10 * 60_000;

/**
 * Holds a Postgres snapshot until the export `id` has read all items, has ended or is idle. An export's state is stored in Postgres, as a row called
 * a task; `saveSnapshot` records the snapshot there.
 * @returns false if this server holds too many snapshots. Errors: TableNotFoundException.
 */
export async function holdExportSnapshot(
  { store: { db }, nowMs, log }: Frontend,
  id: string,
  table: ExportState['table'],
  saveSnapshot: (snapshot: Snapshot) => Promise<unknown>,
): Promise<boolean> {
  let lastProgress = { items: 0, atMs: nowMs() };
  const isHeld = await holdSnapshot(db, {
    async begin(snapshot, tx) {
      const [found] = await findTables(tx, [table.name]);
      if (found?.id !== table.id) throw new OtsError('TableNotFoundException', `the table ${table.name} was deleted`);
      await saveSnapshot(snapshot);
      return true;
    },
    async isNeeded(snapshot) {
      const task = await findTask<ExportState>(db, 'export', id);
      const hasReadAllItems = task?.state.manifests !== undefined;
      if (!task || task.endedAt || hasReadAllItems || task.state.snapshot?.id !== snapshot.id) return false;
      if (task.state.items !== lastProgress.items) lastProgress = { items: task.state.items, atMs: nowMs() };
      return nowMs() - lastProgress.atMs < IDLE_MS_MAX;
    },
    onLost: (error) => log.warn({ task: id, error: messageOf((error as Error).cause ?? error) }, 'ots.snapshot_lost'),
  });
  return isHeld ?? false;
}
