/**
 * The workflow step shared by table exports and imports, both called *copies*. A copy's progress is stored in Postgres as a *task*, so any OTS server
 * can retry a step. The workflow adds up what each step reports, so the cursor holds only the totals of items and bytes reported so far. After a
 * transient error, the step returns an `obstacle`: a message that tells the user why the copy is waiting.
 */
import { hasCode } from '../../base/errors.ts';
import type { StepPacer } from '../../base/pace.ts';
import type { CopyKind, CopyState } from '../core/copies/task.ts';
import type { Frontend } from '../frontend.ts';
import { TaskConflict } from '../store/advance-task.ts';
import { findTask, type Task } from '../store/tasks.ts';
import { OtsWorkError } from '../work-contract.ts';
import type { Work } from './work.ts';

/** Transient errors of object storage and Pangu. Users see them while the task waits. */
const TRANSIENT_CODES = ['Unavailable', 'DeadlineExceeded', 'Overloaded', 'Internal', 'ENOSPC', 'EDQUOT', 'EIO'];
const FATAL_CODES = ['NoSuchBucket', 'ObjectExists', 'QuotaExceeded', 'TableNotFoundException'];

export const workFailed = (message: string, cause?: unknown): OtsWorkError => new OtsWorkError('WorkFailed', message, { cause });

export interface CopyHandlers<State> {
  /** Does some work, and stores the progress in the task. @returns why the task has to wait, if it does */
  advance(frontend: Frontend, task: Task<State>, pace: StepPacer): Promise<string | undefined>;
  /** Called after the task has ended. @returns the final message for the user */
  conclude(frontend: Frontend, task: Task<State>): Promise<string>;
}

export const copyStep =
  <State extends CopyState>(kind: CopyKind, { advance, conclude }: CopyHandlers<State>): Work['step'] =>
  async (frontend, work, cursor, pace) => {
    const read = async (): Promise<Task<State>> => {
      const task = await findTask<State>(frontend.store.db, kind, work.task!);
      if (!task) throw workFailed(`there is no ${kind} ${work.task}`);
      return task;
    };
    const before = await read();
    const obstacle = before.endedAt ? undefined : await advance(frontend, before, pace).catch(toObstacle);
    const task = await read();
    const { items, bytes } = task.state;
    const [countedItems = 0, countedBytes = 0] = cursor?.split(' ').map(Number) ?? [];
    // Report what was done since the last step. The numbers are negative if an export has restarted.
    [pace.objects, pace.bytes] = [items - countedItems, bytes - countedBytes];
    const step = { done: false, cursor: `${items} ${bytes}`, obstacle };
    // A failing step cannot report its counts, so report them first and fail in the next step.
    if (!task.endedAt || (task.failure !== null && pace.objects !== 0)) return step;
    const message = await conclude(frontend, task);
    if (task.failure !== null) throw workFailed(task.failure);
    return { ...step, done: true, message };
  };

function toObstacle(error: unknown): string | undefined {
  if (error instanceof TaskConflict) return undefined;
  if (hasCode(error, ...TRANSIENT_CODES)) return `waiting for object storage: ${error.message}`;
  throw hasCode(error, ...FATAL_CODES) ? workFailed(error.reason, error) : error;
}
