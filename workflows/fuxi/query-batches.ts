/** Plans the small queries of a job in sets, and runs them in batches (core/job-master/query-batch.ts). */

import { condition, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { type Follower, type FollowerResult, inputOfTable } from '../../services/fuxi/batch-contract.ts';
import type { SideInputs } from '../../services/fuxi/contract.ts';
import { decodeProgram } from '../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { predecessorsOf } from '../../services/fuxi/core/document/task-graph.ts';
import { type PlannedRun, tableOf } from '../../services/fuxi/core/job-master/job-run.ts';
import {
  chooseMembers,
  FOLLOWERS_MAX,
  FOLLOWERS_MIN,
  isPlainQuery,
  nextFollowersMax,
  taskTablesOf,
} from '../../services/fuxi/core/job-master/query-batch.ts';
import type { TaskQueue } from '../../services/fuxi/core/job-master/task-queue.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { writtenTablePath } from '../../services/fuxi/core/plan/plan-step.ts';
import { ownChecksOf } from '../../services/fuxi/core/plan/small-tasks.ts';
import { startResources } from '../../services/fuxi/core/plan/start-resources.ts';
import { PLAN_OPTIONS } from './job-activities.ts';
import { countMetric } from './metrics.ts';
import { hasSmallInput, planRequestOf } from './plan-deferred.ts';
import { runStep } from './short-steps.ts';
import { inputOf } from './task-master-input.ts';
import { finishFollower, finishIfPassed, finishIfSkipped } from './task-outcome.ts';

type QueryToPlan = Parameters<Activities['planQueries']>[0]['queries'][number];

interface Batch {
  members: Task[];
  /** Those of them that had no plan when the batch began. */
  deferred: Task[];
  isHeld: boolean;
}

/** If a leader runs longer, it is no small query, and the other members may start without it. */
const HOLD_MS = 4_000;
/** A query that has taken less shows that batches can pay again. */
const QUICK_MS = 500;
/** This many plans fit the time of a local activity. */
const LOCAL_QUERIES_MAX = 20;

export class QueryBatches {
  readonly #run: PlannedRun;
  readonly #queue: TaskQueue;
  /** By leader. */
  readonly #batches = new Map<Task, Batch>();
  /** These have failed as followers, or were too slow. */
  readonly #unfit = new Set<string>();
  #followersMax = FOLLOWERS_MAX;

  constructor(run: PlannedRun, queue: TaskQueue) {
    this.#run = run;
    this.#queue = queue;
  }

  /** Plans a deferred task that has started, and other small queries that are ready. It does nothing if there are too few, and may leave any of them deferred. */
  async planWithOthers(task: Task): Promise<void> {
    if (!this.#queue.isSmallQuery(task) || !this.#isPlannable(task)) return;
    const others = this.#queue.readySmallQueries.filter((each) => this.#isPlannable(each)).slice(0, FOLLOWERS_MAX);
    if (others.length < FOLLOWERS_MIN) return;
    this.#queue.hold(others);
    await this.#plan([task, ...others], () => undefined);
    this.#queue.release(others);
  }

  /** Gives followers to a planned task that is about to run, if it can lead a batch. */
  begin(leader: Task): void {
    const run = this.#run;
    // A follower can crash the container, which must not use up the leader's only attempt.
    if (this.#followersMax < FOLLOWERS_MIN || leader.maxAttempts === 1 || !this.#canRun(leader)) return;
    const members = chooseMembers(leader, {
      followersMax: this.#followersMax,
      ready: this.#queue.readySmallQueries,
      successorsOf: (name) => this.#queue.successorsOf(name),
      isFinished: (name) => run.state.isFinished(name),
      roleOf: (task, names) => this.#roleOf(task, names),
    });
    if (members.length === 0) return;
    const followers = members.filter(({ checksOf }) => checksOf === undefined).map((task) => this.#followerOf(task));
    run.followers.set(leader.name, followers);
    this.#queue.hold(members);
    this.#batches.set(leader, { members, deferred: members.filter((task) => this.#isPlannable(task)), isHeld: true });
    // It fails only if the job's tasks are cancelled.
    this.#releaseIfSlow(leader).catch(() => {});
  }

  /** Call it when the queue has finished a task. If that was a leader, finishes the members that need no attempt. */
  async end(task: Task): Promise<void> {
    if (this.#batches.has(task)) return this.#finishMembers(task);
    const isQuick =
      this.#followersMax < FOLLOWERS_MIN && this.#canRun(task) && this.#run.state.taskProgress(task.name).attemptMs < QUICK_MS;
    if (isQuick) this.#followersMax = FOLLOWERS_MIN;
  }

  #isPlannable({ name, queryKey }: Task): boolean {
    return this.#run.planned.tasks[name]!.isDeferred === true && !queryKey;
  }

  /** Whether the task can run in a batch, as far as its plan is known. */
  #canRun(task: Task): boolean {
    const { job, linkedJob, planned, state } = this.#run;
    const { name } = task;
    const { isDeferred, instances, skipping } = planned.tasks[name]!;
    if (!isPlainQuery(job, task) || instances !== 1 || skipping?.reuse || state.isPaused(name)) return false;
    if (!Object.hasOwn(linkedJob.tasks, name) || Object.hasOwn(planned.stages ?? {}, name)) return false;
    if (startResources(task, planned) !== task.resources || this.#programOf(task).functions) return false;
    return isDeferred === true || hasSmallInput(this.#run, task);
  }

  #roleOf(task: Task, members: ReadonlySet<string>): 'follower' | 'checks' | undefined {
    const { job, planned, smallTables } = this.#run;
    if (!this.#queue.isWaiting(task) || this.#unfit.has(task.name)) return undefined;
    const { checksOf } = task;
    if (checksOf !== undefined) {
      const isOwn = members.has(checksOf) && ownChecksOf(job, job.tasks[checksOf]!, planned.tasks[checksOf]!);
      return isOwn && this.#isPlannable(task) ? 'checks' : undefined;
    }
    if (!this.#canRun(task)) return undefined;
    // A planned task with a predecessor in the batch has `needs`, so that one must end first.
    if (!this.#isPlannable(task)) return predecessorsOf(task).some((name) => members.has(name)) ? undefined : 'follower';
    const tables = taskTablesOf(task);
    return tables && Object.values(tables).every((name) => members.has(name) || smallTables.has(name)) ? 'follower' : undefined;
  }

  #programOf({ name, program }: Task): Follower['program'] {
    const { query } = this.#run.planned.tasks[name]!;
    return (query ? decodeProgram(query) : program) as Follower['program'];
  }

  #followerOf(task: Task): Follower {
    const run = this.#run;
    const planned = run.planned.tasks[task.name]!;
    const follower = { task: task.name, program: this.#programOf(task), checks: ownChecksOf(run.job, task, planned) };
    if (!planned.isDeferred) {
      const input = inputOf(run, task);
      return { ...follower, inputs: { ...planned.sideInputs, ...(input.kind === 'files' && { input }) }, sources: {} };
    }
    const inputs: SideInputs = {};
    const sources: Follower['sources'] = {};
    for (const [name, source] of Object.entries(taskTablesOf(task)!)) {
      const written = run.smallTables.get(source);
      if (written) inputs[name] = inputOfTable(writtenTablePath(workflowInfo().runId, tableOf(run, source)), written);
      else sources[name] = source;
    }
    return { ...follower, inputs, sources };
  }

  async #releaseIfSlow(leader: Task): Promise<void> {
    const batch = this.#batches.get(leader)!;
    const hasEnded = (): boolean => this.#run.state.isFinished(leader.name);
    await condition(() => hasEnded() || this.#run.state.taskProgress(leader.name).running > 0);
    if (!hasEnded()) await condition(hasEnded, HOLD_MS, { summary: `${leader.name}: its followers wait` });
    if (hasEnded()) return;
    this.#followersMax = 0;
    this.#queue.release(batch.members);
    batch.isHeld = false;
  }

  async #finishMembers(leader: Task): Promise<void> {
    const run = this.#run;
    const outcome = run.followed.get(leader.name);
    const members = this.#takeMembers(leader);
    this.#followersMax = nextFollowersMax(this.#followersMax, outcome);
    for (const name of outcome?.failed ?? []) this.#unfit.add(name);

    const results = new Map<string, FollowerResult>(outcome?.results.map((result) => [result.task, result]));
    const adopted = await this.#plan(members, ({ name }) =>
      results.has(name) ? { ...results.get(name)!, leader: leader.name } : undefined,
    );
    const left: Task[] = [];
    for (const task of members) {
      // Only a member whose predecessors are finished has a plan.
      if (adopted.has(task)) finishFollower(run, task, results.get(task.name)!, leader.name);
      else if (!finishIfSkipped(run, task)) finishIfPassed(run, task);
      if (run.state.isFinished(task.name)) this.#queue.finish(task);
      else left.push(task);
    }
    this.#queue.release(left);
    countMetric('followers', adopted.size, { outcome: 'done' });
    countMetric('followers', results.size - adopted.size, { outcome: 'skipped' });
    countMetric('followers', outcome?.failed.length ?? 0, { outcome: 'failed' });
  }

  /** Ends the leader's batch. If it was released, a member stays only if neither it nor its predecessors were planned or started since. */
  #takeMembers(leader: Task): Task[] {
    const { members, deferred, isHeld } = this.#batches.get(leader)!;
    this.#batches.delete(leader);
    this.#run.followers.delete(leader.name);
    if (isHeld) return members;
    const gone = new Set(deferred.filter((task) => !this.#isPlannable(task)).map(({ name }) => name));
    for (const task of members)
      if (!this.#queue.isWaiting(task) || predecessorsOf(task).some((name) => gone.has(name))) gone.add(task.name);
    const left = members.filter(({ name }) => !gone.has(name));
    this.#queue.hold(left);
    return left;
  }

  /** @param tasks in topological order. @returns those whose tables were adopted */
  async #plan(tasks: Task[], ranOf: (task: Task) => QueryToPlan['ran']): Promise<Set<Task>> {
    const run = this.#run;
    if (tasks.length === 0) return new Set();
    const queries = tasks.map((task) => ({
      task: task.name,
      after: predecessorsOf(task).filter((name) => !run.state.isFinished(name)),
      request: this.#isPlannable(task) ? planRequestOf(run, task) : undefined,
      checksOf: task.checksOf,
      ran: ranOf(task),
    }));
    const summary = `plan ${briefly(tasks.map(({ name }) => name))}`;
    const answers = await runStep(
      PLAN_OPTIONS,
      (steps) => steps.planQueries.executeWithOptions({ summary }, [{ runId: workflowInfo().runId, queries }]),
      { isLocal: tasks.length <= LOCAL_QUERIES_MAX },
    );
    for (const [i, { planned }] of answers.entries()) if (planned) run.addPlan({ tasks: { [tasks[i]!.name]: planned } }, Date.now());
    return new Set(tasks.filter((_, i) => answers[i]!.isAdopted));
  }
}
