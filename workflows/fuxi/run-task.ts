/**
 * Runs one task of a job. A deferred task is planned first, which can divide its query into stages. A large task is divided into shards, each with its
 * own TaskMaster. When all instances are done, the rows of checks and of `result` are read.
 */

import { ApplicationFailure, condition, isCancellation, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { attemptPath, type InstanceValues, NO_WINNER, outputDirectory, type Winners } from '../../services/fuxi/contract.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { hasConnectionFields } from '../../services/fuxi/core/document/task-connections.ts';
import { plannedSourcesOf, predecessorsOf } from '../../services/fuxi/core/document/task-graph.ts';
import { numbersIn } from '../../services/fuxi/core/plan/instance-ranges.ts';
import { planStep } from '../../services/fuxi/core/plan/plan-step.ts';
import type { TaskOutcome, TaskPlan } from '../../services/fuxi/core/plan/planned-job.ts';
import { shardSizeOf, shardSizeToFill, shardsOf } from '../../services/fuxi/core/plan/shards.ts';
import { hintsOf } from '../../services/fuxi/core/plan/task-hints.ts';
import { isSkipped, lastRunOf, winnersOfReuse } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { isFresh } from '../../services/fuxi/core/reuse/skipping.ts';
import { joinUsedFiles } from '../../services/fuxi/core/reuse/used-files.ts';
import { noProgress } from '../../services/fuxi/core/task-master/progress.ts';
import {
  concurrencyOf,
  failuresAllowed,
  joinFailures,
  tooManyFailures,
  whyTooManyRejected,
} from '../../services/fuxi/core/task-master/task-limits.ts';
import { joinWinners, replaceWinners, winningAttempt } from '../../services/fuxi/core/task-master/winners.ts';
import { isLargeExtract, withPublication, withReaders } from './job-connections.ts';
import { type JobRun, PLAN_OPTIONS, preparesTables, secretsOf, tableOf } from './job-run.ts';
import { addLoadNotes, findsLoadNotesEarly } from './old-histories.ts';
import { explainResources, noteLargeFile, sizeByInput, waitsForSize } from './size-task.ts';
import type { TaskRunResult } from './task-master-runner.ts';
import type { TaskMasters } from './task-masters.ts';
import { has } from './version.ts';

const { planConnectedTask, planDeferredTask, readRows } = proxyActivities<Activities>(PLAN_OPTIONS);

/** Starts each of the tasks, which are in topological order, when its predecessors among them are done. */
export function startTasks(run: JobRun, masters: TaskMasters, tasks: readonly Task[]): Promise<void>[] {
  const started = new Map<string, Promise<void>>();
  for (const task of tasks) {
    const predecessors = predecessorsOf(task).map((earlier) => started.get(earlier));
    const running = Promise.all(predecessors).then(() => runTask(run, masters, task));
    started.set(task.name, running);
    running.catch((error) => isCancellation(error) || (run.state.failedTask ??= task.name));
  }
  return [...started.values()];
}

/** Runs a task, and then releases its containers, unless a successor can reuse them. */
async function runTask(run: JobRun, masters: TaskMasters, task: Task): Promise<void> {
  if (run.state.isFinished(task.name)) return;
  if (run.planned!.tasks[task.name]!.isDeferred) return runDeferred(run, masters, task);
  if (waitsForSize(run, task)) await sizeByInput(run, masters, task);
  const toRun = isLargeExtract(run, task) ? await withReaders(run, masters, task) : withPublication(run, task);
  explainResources(run, task);
  const planned = run.planned!.tasks[task.name]!;
  const { skipping } = planned;
  if (skipping) run.state.recordSkipping(task.name, skipping, Date.now());
  const indexes = numbersIn(skipping?.reuse?.toRun ?? [[0, planned.instances]]);
  const results = planned.hasPassed ? [passWithoutAttempt(run, task)] : await Promise.all(startShards(run, masters, toRun, indexes));
  const newWinners = joinWinners(results.map((result) => result.winners));
  const winners = skipping?.reuse ? replaceWinners(winnersOfReuse(planned), newWinners, indexes) : newWinners;
  const failed = joinFailures(results.map((result) => result.failed ?? []));
  // Skipped instances are taken to have as many rows as the others.
  const recordsIn = results.reduce((sum, { progress }) => sum + progress.recordsIn, 0) * (planned.instances / indexes.length);
  const tooMany = whyTooManyRejected(task, failed, { instances: planned.instances, recordsIn });
  if (tooMany) throw ApplicationFailure.nonRetryable(`${task.name}: ${tooMany}`, 'ProgramFailed');
  const used = joinUsedFiles([...results, skipping?.reuse ?? skipping?.calls ?? []].flat().map((each) => each.used));
  const outcome: TaskOutcome = { winners, used, ...(failed.length > 0 ? { failed } : {}) };
  if (results[0]?.report) outcome.report = results[0].report;
  const table = planned.instances === 1 ? results[0]?.table : undefined;
  if (table) run.smallTables.set(task.name, table);
  // The last stage of a query has the name of its task, but not its other fields.
  const declared = run.linkedJob.tasks[task.name];
  // Each row of checks is a problem. A skipped check has passed before, because the output of a failed one is never kept.
  const hasPassed = isSkipped(skipping) || planned.hasPassed || (has('job-version-7') && table?.reading.isEmpty);
  if (declared?.checksOf !== undefined && !hasPassed) await assertChecksPass(run, declared, outcome.winners);
  if (declared?.isResult) outcome.values = await rowsOf(run, declared, outcome.winners);
  if (declared?.load && findsLoadNotesEarly()) await addLoadNotes(run, declared, outcome.winners);
  if (declared && results.length === 1) noteLargeFile(run, declared, results[0]!.progress);
  run.state.finishTask(task.name, outcome, Date.now());
  const reusesContainers = (name: string): boolean =>
    (masters.hasOnlySpare || !run.planned!.tasks[name]!.isDeferred) && run.runsInline(name) === run.runsInline(task.name);
  if (has('quick-steps') && !masters.holdsIdleContainers) return;
  // The activity that prepares the first SQL table returns the last containers.
  if (!task.when && preparesTables(run) && run.job.order.every((name) => run.job.tasks[name]!.when || run.state.isFinished(name))) return;
  if (!run.state.unblockedBy(task.name).some(reusesContainers)) masters.releaseContainers();
}

async function runDeferred(run: JobRun, masters: TaskMasters, task: Task): Promise<void> {
  const plan = planFromSmallTable(run, task) ?? (await planInActivity(run, task));
  run.addPlan(plan);
  await Promise.all(startTasks(run, masters, plan.stages?.[task.name] ?? [task]));
}

function planFromSmallTable(run: JobRun, task: Task): TaskPlan | undefined {
  const deferred = run.planned!.tasks[task.name]!;
  const table = has('quick-steps') && deferred.stepAfter !== undefined && run.smallTables.get(deferred.stepAfter);
  if (!table) return undefined;
  // The path never comes from the runner, because the next attempt gets the right to read it.
  const { task: source, position, winners } = tableOf(run, deferred.stepAfter!);
  const path = attemptPath(outputDirectory(workflowInfo().runId, source, position), 0, winningAttempt(winners, 0));
  const planned = planStep(task, deferred, path, table);
  return planned ? { tasks: { [task.name]: planned } } : undefined;
}

function planInActivity(run: JobRun, task: Task): Promise<TaskPlan> {
  const { tasks: planned, kept } = run.planned!;
  const ranIn = (name: string): [string, string] => [name, lastRunOf(planned[name]!.skipping, workflowInfo().runId)];
  const sources = (task.input.kind === 'shuffle' ? task.input.from : []).map((name) => ({
    name,
    output: run.job.tasks[name]!.output,
    ...planned[name]!,
  }));
  return (hasConnectionFields(run.parsedJob) ? planConnectedTask : planDeferredTask).executeWithOptions(
    { summary: `plan ${task.name}: its inputs and instances` },
    [
      {
        runId: workflowInfo().runId,
        task,
        deferred: planned[task.name]!,
        shuffleSources: sources.map(({ name, output, instances, inputBytes }) => ({ name, output, instances, inputBytes })),
        tables: Object.fromEntries(plannedSourcesOf(task).map((name) => [name, tableOf(run, name)])),
        secrets: secretsOf(run),
        shared: run.sharedFiles,
        hints: {
          ...hintsOf(run.document, task.name),
          // The check of an export is no task of the document.
          isFresh: Object.hasOwn(run.linkedJob.tasks, task.name) && isFresh(run.linkedJob, task.name),
          ...(!has('job-version-7') && { checks: undefined }),
        },
        ...(planned[task.name]!.skipping ? { kept: { ...kept!, ranIn: Object.fromEntries((task.needs ?? []).map(ranIn)) } } : {}),
      },
    ],
  );
}

function startShards(run: JobRun, masters: TaskMasters, task: Task, toRun: number[]): Promise<TaskRunResult>[] {
  const { instances, slots } = run.planned!.tasks[task.name]!;
  const [usual, filling] = [shardSizeOf(task, toRun.length), shardSizeToFill(toRun.length, slots)];
  const shards = shardsOf(toRun.length, filling < Math.min(usual, toRun.length) && has('sized-by-cluster') ? filling : usual);
  const { shardsAtOnce, atOnce } = concurrencyOf(task.atOnce, shards.length);
  const allowed = failuresAllowed(task.mayFail, instances);
  let [shardsEnded, failures] = [0, 0];
  const runShard = ({ from, to }: { from: number; to: number }, shard: number): Promise<TaskRunResult> => {
    const indexes = toRun.slice(from, to);
    const suffix = shards.length > 1 ? `.${shard}` : '';
    const running = masters.runInstances(task, indexes, { shard, shards: shards.length, firstAttempt: 1, suffix, atOnce });
    const counted = allowed === 0 ? running : running.then(countFailures);
    counted.then(
      () => shardsEnded++,
      () => {},
    );
    return counted;
  };
  // Each TaskMaster knows only the failures of its own shard.
  const countFailures = (result: TaskRunResult): TaskRunResult => {
    const failed = (result.failed ?? []).filter(({ rejected }) => !rejected);
    failures += failed.length;
    if (failures <= allowed) return result;
    const { instance, message } = failed[0] ?? {};
    throw ApplicationFailure.nonRetryable(
      `${task.name}: ${tooManyFailures(allowed)}; instance ${instance} failed: ${message}`,
      'ProgramFailed',
    );
  };
  return shards.map((range, shard) =>
    shard < shardsAtOnce ? runShard(range, shard) : condition(() => shardsEnded > shard - shardsAtOnce).then(() => runShard(range, shard)),
  );
}

function passWithoutAttempt({ state }: JobRun, { name }: Task): TaskRunResult {
  const atMs = Date.now();
  const progress = { ...noProgress(1, 0), done: 1, startedAtMs: atMs, finishedAtMs: atMs };
  const decisions = [{ atMs, task: name, rule: 'checks', because: 'passed: the rows and nulls were counted while they were written' }];
  state.report(name, 0, progress, decisions, atMs);
  return { winners: { instances: 1, first: 1, exceptions: { 0: NO_WINNER } }, progress, decisions };
}

function rowsOf(run: JobRun, { name, checksOf }: Task, winners: Winners): Promise<InstanceValues[]> {
  const summary = checksOf === undefined ? `read the result of ${name}` : `see whether the checks of ${checksOf} have passed`;
  const request = {
    runId: workflowInfo().runId,
    table: tableOf(run, name, winners),
    secrets: secretsOf(run),
    isChecks: checksOf !== undefined,
  };
  return readRows.executeWithOptions({ summary }, [request]);
}

async function assertChecksPass(run: JobRun, task: Task, winners: Winners): Promise<void> {
  const problems = (await rowsOf(run, task, winners)).map(({ problem }) => problem).sort();
  if (problems.length > 0)
    throw ApplicationFailure.nonRetryable(`${task.checksOf} has failed its checks: ${problems.join('\n')}`, 'CheckFailed', {
      task: task.checksOf,
      facts: {},
    });
}
