/**
 * Part of planning a job: finds the tasks that are skipped because their programs and inputs are unchanged, as far as that is known before anything has
 * run. A task whose predecessor runs is looked at again when that is done (plan-or-skip.ts), since the predecessor may give the same bytes.
 */

import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { levelsOf } from '../../../services/fuxi/core/document/dag.ts';
import { type Job, type Task, tablePositionOf } from '../../../services/fuxi/core/document/job.ts';
import { nonShufflePredecessorsOf, predecessorsOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { FinishedTasks, PlannedTask, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { type KeptIndex, type KeptTask, lastRunOf, winnersOfReuse } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { isFresh, shuffleGroupOf, whyNeverSkipped } from '../../../services/fuxi/core/reuse/skipping.ts';
import { asksForOrder } from '../../../services/fuxi/differences-contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { isRepeatableQuery, tryResolveTask } from '../inputs/resolve-task.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import type { ExaminedTask, Predecessors } from '../record/observe-task.ts';
import { examineTask } from '../record/observe-task.ts';
import type { FuxiServices } from '../services.ts';
import { findUnchanged } from './find-reusable.ts';
import { keptRunsOf } from './kept-indexes.ts';
import { planSkipped } from './plan-or-skip.ts';
import { usableRuns } from './stored-output.ts';

/** Pangu and the catalogue combine the lookups that arrive together. */
const DECISIONS_AT_ONCE = 32;

export type Verdict =
  | { kind: 'skipped'; plan: PlannedTask }
  /** The task is never skipped, so its output is not kept. */
  | { kind: 'never'; because: string }
  /** Decided when the task is planned. `isFresh`: the user has forced it to run. `waitsFor`: its predecessors that must run first. */
  | { kind: 'undecided'; isFresh?: true; waitsFor?: string[]; examined?: ExaminedTask };

export interface SkipRequest {
  runId: string;
  job: Job;
  programs: Record<string, TaskPrograms>;
  indexes: KeptIndex[];
  /** The tasks that a retry has taken over. */
  finished?: FinishedTasks | undefined;
}

/** @returns a verdict for each task that is not finished. Failures: InputNotFound. */
export async function skipTasks(services: FuxiServices, request: SkipRequest): Promise<Map<string, Verdict>> {
  const { runId, job, finished } = request;
  const verdicts = new Map<string, Verdict>();
  const done: Predecessors = { tables: {}, ranIn: {} };
  const markDone = (task: Task, { skipping }: PlannedTask, winners: TaskTable['winners']): void => {
    const { reuse } = skipping ?? {};
    done.tables[task.name] = { task: task.name, position: tablePositionOf(task), winners, ...(reuse ? { reused: reuse.files } : {}) };
    done.ranIn[task.name] = lastRunOf(skipping, runId);
  };
  for (const [name, { winners }] of Object.entries(finished?.done ?? {})) markDone(job.tasks[name]!, finished!.planned[name]!, winners);

  const isDone = (name: string): boolean => Object.hasOwn(done.ranIn, name);
  const decide = async (name: string): Promise<void> => {
    const group = shuffleGroupOf(job, name);
    // Tasks that shuffles connect are decided together at the last of them, when all their predecessors have a verdict.
    if (name !== group.at(-1)) return;
    const tasks = group.filter((each) => !isDone(each)).map((each) => job.tasks[each]!);
    for (const [task, verdict] of await decideGroup(services, request, tasks, done, { isPartlyDone: tasks.length < group.length })) {
      verdicts.set(task.name, verdict);
      if (verdict.kind === 'skipped') markDone(task, verdict.plan, winnersOfReuse(verdict.plan));
    }
    heartbeat(name);
  };
  // Each task of a group waits for those before it, and so does every task that follows one of the group.
  const after = (name: string): string[] => [name, ...predecessorsOf(job.tasks[name]!)].flatMap((each) => shuffleGroupOf(job, each));
  for (const level of levelsOf(job.order, after)) await mapInParallel(level, DECISIONS_AT_ONCE, decide);
  return verdicts;
}

/** Decides for one task, or for tasks that shuffles connect. */
async function decideGroup(
  services: FuxiServices,
  { runId, job, programs, indexes }: SkipRequest,
  tasks: readonly Task[],
  done: Predecessors,
  { isPartlyDone }: { isPartlyDone: boolean },
): Promise<[Task, Verdict][]> {
  const verdictsBy = (verdictOf: (task: Task, index: number) => Verdict): [Task, Verdict][] =>
    tasks.map((task, i) => [task, verdictOf(task, i)]);
  const reasons = await Promise.all(tasks.map((task) => whyNever(services, task)));
  const unskippable = tasks.find((_, i) => reasons[i] !== undefined);
  if (unskippable)
    return verdictsBy((_, i) => ({
      kind: 'never',
      because: reasons[i] ?? `a shuffle connects it with ${unskippable.name}, which always runs`,
    }));
  if (tasks.some(({ name }) => isFresh(job, name))) return verdictsBy(() => ({ kind: 'undecided', isFresh: true }));

  const predecessors = tasks.flatMap((task) => nonShufflePredecessorsOf(task));
  const waitsFor = [...new Set(predecessors)].filter((name) => !Object.hasOwn(done.ranIn, name));
  if (waitsFor.length > 0 || isPartlyDone) return verdictsBy(() => ({ kind: 'undecided', waitsFor }));

  const examined: ExaminedTask[] = [];
  const kept: (KeptTask | undefined)[] = [];
  for (const task of tasks) {
    const one = await examineTask(services, runId, task, programs[task.name]!, done);
    examined.push(one);
    const earlier = usableRuns(keptRunsOf(indexes, task.name), { keepsOrder: asksForOrder(job, task) });
    kept.push(one.unversioned.length > 0 ? undefined : await findUnchanged(services, earlier, one));
  }
  // The output of a shuffle's reader fits only the writers of the same run.
  if (kept.some((one) => !one || one.madeBy.runId !== kept[0]!.madeBy.runId))
    return verdictsBy((_, i) => ({ kind: 'undecided', examined: examined[i]! }));
  const plans = await Promise.all(tasks.map((task, i) => planSkipped(services, runId, task, examined[i]!, kept[i]!)));
  return verdictsBy((_, i) => ({ kind: 'skipped', plan: plans[i]! }));
}

async function whyNever(services: FuxiServices, task: Task): Promise<string | undefined> {
  return whyNeverSkipped(
    task,
    task.cache === undefined && (await isRepeatableQuery(services, (await tryResolveTask(services, task)).task)),
  );
}
