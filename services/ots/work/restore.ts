/**
 * The steps of a table's point-in-time restore. One OTS server (frontend) starts a temporary Postgres, replays the WAL archive in it up to the target
 * time (`moment`), and copies the table from that database (`past`). The temporary Postgres outlives a step, so `replays` keeps it under the
 * restore's id.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ArchiveError } from '../../archive/contract.ts';
import { BackupError } from '../../backup/client.ts';
import { hasCode } from '../../base/errors.ts';
import type { StepPacer } from '../../base/pace.ts';
import type { Frontend } from '../frontend.ts';
import { copyTable } from '../restore/copy-table.ts';
import { finalStepOf, type RestoreState, restoreError } from '../restore/task.ts';
import { changeTable } from '../store/catalogue.ts';
import { findTask, updateTask } from '../store/tasks.ts';
import type { Work } from './work.ts';

/** Only one frontend replays for a restore: it holds a lease (`holder`). If that frontend dies, another one takes over after this time. */
const LEASE_MS = 10_000;
const WAIT_MS = 100;

/** `abandon` cleans up after a failed or cancelled restore. It deletes the new table, by returning undefined to `changeTable`. */
export const restoreTable: Work = {
  async step(frontend, work, cursor, pace) {
    const [{ store, replays, nowMs }, id] = [frontend, work.task!];
    const task = await findTask<RestoreState>(store.db, 'restore', id);
    if (!task || !replays) throw restoreError(`there is no restore ${id}`);
    if (task.failure !== null) throw restoreError(task.failure);
    const { state } = task;
    if (task.endedAt) return finalStepOf(state);
    const { holder } = state;
    if (holder && holder.front !== replays.frontendId && holder.untilMs > nowMs()) return delay(WAIT_MS, { done: false, cursor });
    await updateTask(store.db, id, { state: { ...state, holder: { front: replays.frontendId, untilMs: nowMs() + LEASE_MS } } });
    try {
      const past = await waitWithinStep(pace, replays.of(id, replayOf(frontend, id, state)));
      const step = past ? await copyTable(frontend, { id, state, past }, cursor, pace) : { done: false, cursor };
      if (step.done) await replays.drop(id);
      return step;
    } catch (error) {
      await replays.dropIfBroken(id);
      const isFinal =
        error instanceof ArchiveError || error instanceof BackupError || hasCode(error, 'ProgramMissing', 'ValidationException');
      if (isFinal) throw restoreError(error.reason);
      throw error;
    }
  },

  async abandon({ store, replays, log }, { task: id, reason, isCancelled }) {
    await replays?.drop(id);
    const task = await findTask<RestoreState>(store.db, 'restore', id);
    if (!task || task.endedAt) return;
    const failure = isCancelled ? 'the restore was cancelled' : reason;
    await changeTable(store.db, task.state.target, async (table, tx) => ((await updateTask(tx, id, { failure })) ? undefined : table));
    log.warn({ task: id, table: task.state.target.name, reason: failure }, 'ots.restore_failed');
  },
};

const replayOf = (frontend: Frontend, id: string, { moment }: RestoreState) => ({
  restorePoint: moment,
  archive: async () => (await frontend.archive?.()) ?? Promise.reject(restoreError('the database of the tables is no longer archived')),
  isOver: async () => (await findTask(frontend.store.db, 'restore', id))?.endedAt !== null,
});

/** Waits for `work`. @returns undefined if the step's time is up first */
async function waitWithinStep<T>(pace: StepPacer, work: Promise<T>): Promise<T | undefined> {
  let result: T | undefined;
  do result = await Promise.race([work, delay(WAIT_MS, undefined)]);
  while (result === undefined && pace.hasTime);
  return result;
}
