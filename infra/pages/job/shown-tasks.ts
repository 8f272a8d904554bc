/** The tasks of a job as its page shows them: checks are a mark on the task that they check. */
import { checkedBy, checksNameOf } from '../../../services/fuxi/core/document/checks.ts';
import { stageNameOf } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { JobPlan, JobProgress } from '../../../services/fuxi/progress-contract.ts';
import type { State } from '../widgets.ts';
import { taskState } from './task-state.ts';

export interface ShownTask {
  name: string;
  after: string[];
  state: [State, string];
  checks?: [State, string] | undefined;
  /** The task whose logs are of interest. */
  logs: string;
}

const CHECKS: Partial<Record<State, string>> = {
  done: 'checks passed',
  skipped: 'checks passed',
  stale: 'checks warned',
  failed: 'checks failed',
  running: 'checking',
};

/** The stages of a function with `cache.by` read its inputs, which the plan lists for the task itself. */
function predecessorsOf(tasks: JobPlan['tasks'], name: string): string[] {
  const [owner = ''] = name.split('.');
  return name === stageNameOf(owner, 'keys') ? tasks[owner]!.after.filter((each) => !each.startsWith(`${owner}.`)) : tasks[name]!.after;
}

export function shownTasks({ order, tasks }: JobPlan, progress: JobProgress, isOpen: boolean): ShownTask[] {
  const failed = checkedBy(progress.failedTask ?? '');
  const warned = new Set(progress.warnedChecks?.map(({ task }) => task));
  return order.flatMap((name): ShownTask | [] => {
    if (checkedBy(name)) return [];
    const after = predecessorsOf(tasks, name)
      .map((each) => checkedBy(each) ?? each)
      .filter((each) => each !== name);
    const state = taskState(progress, name, isOpen);
    if (!Object.hasOwn(tasks, checksNameOf(name))) return { name, after, state, logs: name };
    const [ofTask] = taskState(progress, checksNameOf(name), isOpen);
    const ofChecks = name === failed ? 'failed' : warned.has(checksNameOf(name)) ? 'stale' : ofTask;
    const checks: ShownTask['checks'] = [ofChecks === 'skipped' ? 'done' : ofChecks, CHECKS[ofChecks] ?? 'not checked'];
    return { name, after, state, checks, logs: name === failed ? progress.failedTask! : name };
  });
}
