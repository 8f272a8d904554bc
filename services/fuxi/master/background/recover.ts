import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { pause } from '../../../base/pause.ts';
import type { Random } from '../../../base/random.ts';
import { retryUntilSuccess } from '../../../base/retry-until-success.ts';
import type { WorkflowPort } from '../../contract.ts';
import type { FuxiMaster } from '../master.ts';
import { runsWithTaskMasters } from '../task-masters.ts';

export interface RecoverOptions {
  master: FuxiMaster;
  workflows: WorkflowPort;
  clock: Clock;
  random: Random;
  log: Logger;
  signal: AbortSignal;
}

/** TaskMasters with a running worker answer within tens of milliseconds. Unresponsive ones must not delay the rest for long. */
export const RECOVERY_MS_MAX = 3_000;
/** The wait if no TaskMaster answers: the worker may be starting too, as after a reboot. Granting early would grant containers twice. */
const WORKER_START_MS_MAX = 20_000;

/**
 * When FuxiMaster starts, it rebuilds its state by asking every running TaskMaster which containers it holds. Nothing is granted until all have
 * answered, or no new answer has come for `RECOVERY_MS_MAX`. While Temporal is unreachable, this waits, because grants could not be delivered either.
 */
export async function recover({ master, workflows, clock, random, log, signal }: RecoverOptions): Promise<void> {
  const ask = async (): Promise<void> => {
    const taskMasters = await runsWithTaskMasters(workflows);
    log.info({ taskMasters: taskMasters.length }, 'recovery.asking');
    master.handle({ kind: 'expect', taskMasters });
    await Promise.all(taskMasters.map((run) => master.resync(run)));
  };
  const onFailure = (error: unknown, tries: number): void => log.warn({ tries, error: messageOf(error) }, 'recovery.list-failed');
  await retryUntilSuccess(ask, { clock, random, signal, onFailure });
  const startedAtMs = clock.nowMs();
  for (let answers = -1; master.pool.recovering && !signal.aborted; ) {
    const { size } = master.pool.recovering.answered;
    if (size === 0 ? clock.nowMs() - startedAtMs >= WORKER_START_MS_MAX : size === answers) break;
    answers = size;
    await pause(RECOVERY_MS_MAX, signal, { clock });
  }
  const silent = [...(master.pool.recovering?.expected ?? [])];
  if (silent.length > 0 && !signal.aborted) {
    log.warn({ silent }, 'recovery.gave-up-waiting');
    master.handle({ kind: 'stopExpecting' });
  }
}
