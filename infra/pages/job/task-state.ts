import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { formatCount } from '../../terminal/units.ts';
import type { State } from '../widgets.ts';

/** The state of a task, and its description. @param isOpen whether the job's workflow runs; a terminated one never reports its end */
export function taskState({ tasks, failedTask, paused, phase }: JobProgress, name: string, isOpen: boolean): [State, string] {
  const task = tasks[name]!;
  const { instances, done, running, skipped = 0, failed = 0, startedAtMs, finishedAtMs } = task;
  const count = instances > 1 ? `, ${formatCount(done)} of ${formatCount(instances)} done` : '';
  if (name === failedTask) return ['failed', `failed${count}`];
  if (done === instances && running === 0 && (done > 0 || finishedAtMs !== undefined)) {
    if (failed > 0) return ['stale', `done, ${formatCount(failed)} of ${formatCount(instances)} failed`];
    return skipped > 0 && skipped === instances
      ? ['skipped', 'skipped']
      : ['done', skipped > 0 ? `done, ${formatCount(skipped)} skipped` : 'done'];
  }
  if (!isOpen || phase === 'failed') return startedAtMs === undefined ? ['missing', 'did not run'] : ['stopped', `stopped${count}`];
  return running > 0 ? ['running', `running${count}`] : ['waiting', `${paused || task.paused ? 'paused' : 'waiting'}${count}`];
}
