/**
 * A small query is a few milliseconds of work, and an attempt costs many times that. So the attempt of one, the *leader*, goes on with its
 * *followers*: other small queries that are ready, and the successors of all these. They have no side effects, so they can run before they are planned.
 *
 * That is speculation. Afterwards each follower is planned as any task is, and its table counts only if the plan is to run the same query on the same
 * bytes. A follower that has failed, was too slow or did not start gets an attempt of its own.
 */

import type { FollowersOutcome } from '../../batch-contract.ts';
import { inputsOf } from '../document/inputs.ts';
import type { Job, Task } from '../document/job.ts';
import { connectionsOf } from '../document/task-connections.ts';
import { predecessorsOf } from '../document/task-graph.ts';
import { readsStorage } from '../plan/plan-step.ts';
import { mayOpenFiles } from '../plan/small-tasks.ts';

/** Bounds the payloads of a batch, and the work of one workflow task. */
export const FOLLOWERS_MAX = 50;
/** Fewer would save less than their planning costs. */
export const FOLLOWERS_MIN = 2;

/** Whether the task is a query that only writes its table, and needs nothing of its own container. */
export function isPlainQuery(job: Job, task: Task): boolean {
  const { program, output, resources } = task;
  if (program.kind !== 'sql' || output.kind !== 'table' || !task.isUnsized || mayOpenFiles(job, task)) return false;
  if (Object.keys({ ...task.labels, ...resources.virtual, ...resources.slots }).length > 0) return false;
  if (connectionsOf(task).length > 0) return false;
  const options = [task.forEach, task.isBatched, task.gang, task.queryKey, task.cursor, task.image, task.timeoutMs, task.mayFail];
  return [...options, task.when, task.isResult, task.checksOf].every((option) => option === undefined);
}

/** The tasks whose tables the task reads, by its names for them. Undefined if it depends on anything that only its plan can tell. */
export function taskTablesOf(task: Task): Record<string, string> | undefined {
  if (readsStorage(task) || task.needs || task.mirrors || task.pendingLoads) return undefined;
  const tables = inputsOf(task, 'table').flatMap(([name, { source }]) =>
    source.kind === 'task' && !source.isRejected ? [[name, source.task]] : [],
  );
  return tables.length === Object.keys(task.inputs).length ? Object.fromEntries(tables) : undefined;
}

export interface BatchRules {
  followersMax: number;
  ready: readonly Task[];
  successorsOf(name: string): readonly Task[];
  isFinished(name: string): boolean;
  /** `checks`: its query runs with the member whose table it checks. Undefined if the task can't join. */
  roleOf(task: Task, members: ReadonlySet<string>): 'follower' | 'checks' | undefined;
}

/** The members of a leader's batch, without the leader, in topological order. */
export function chooseMembers(leader: Task, { followersMax, ready, successorsOf, isFinished, roleOf }: BatchRules): Task[] {
  const members: Task[] = [];
  const names = new Set([leader.name]);
  let followers = 0;
  const consider = (task: Task): void => {
    if (names.has(task.name) || (followers === followersMax && task.checksOf === undefined)) return;
    if (!predecessorsOf(task).every((name) => names.has(name) || isFinished(name))) return;
    const role = roleOf(task, names);
    if (role === undefined) return;
    if (role === 'follower') followers++;
    names.add(task.name);
    members.push(task);
  };
  for (const task of ready) consider(task);
  for (const name of names) for (const task of successorsOf(name)) consider(task);
  return followers < FOLLOWERS_MIN ? [] : members;
}

/** Slow queries get smaller batches, so that they are spread over the cluster. @param outcome absent if the followers did not run */
export function nextFollowersMax(followersMax: number, outcome: FollowersOutcome | undefined): number {
  if (!outcome || outcome.isCutShort) return outcome?.results.length ?? 0;
  return Math.min(FOLLOWERS_MAX, 2 * Math.max(followersMax, outcome.results.length));
}
