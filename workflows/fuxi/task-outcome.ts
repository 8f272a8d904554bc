/** What a task has produced: its winners, with those that it takes from an earlier run, and the rows of checks and of `result`. */

import { ApplicationFailure, workflowInfo } from '@temporalio/workflow';
import { asWarnings, joinNotes } from '../../services/base/notes.ts';
import type { FollowerResult } from '../../services/fuxi/batch-contract.ts';
import type { InstanceValues, Winners } from '../../services/fuxi/contract.ts';
import { NO_WINNER } from '../../services/fuxi/contract.ts';
import { isWarning, withoutCount } from '../../services/fuxi/core/document/checks.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { type PlannedRun, tableOf } from '../../services/fuxi/core/job-master/job-run.ts';
import { numbersIn } from '../../services/fuxi/core/plan/instance-ranges.ts';
import type { TaskOutcome } from '../../services/fuxi/core/plan/planned-job.ts';
import { isSkipped, winnersOfReuse } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { joinUsedFiles } from '../../services/fuxi/core/reuse/used-files.ts';
import { noProgress } from '../../services/fuxi/core/task-master/progress.ts';
import { joinFailures, whyTooManyRejected } from '../../services/fuxi/core/task-master/task-limits.ts';
import { FIRST_ATTEMPT_WINS, joinWinners, replaceWinners } from '../../services/fuxi/core/task-master/winners.ts';
import { jobActivities, PLAN_OPTIONS } from './job-activities.ts';
import { countMetric } from './metrics.ts';
import { explainResources } from './size-task.ts';
import type { TaskRunResult } from './task-master-runner.ts';

const activities = jobActivities(PLAN_OPTIONS);

/** Records why and how the task runs. @returns the instances that are not skipped */
export function beginTask(run: PlannedRun, task: Task): number[] {
  explainResources(run, task);
  const { skipping, instances } = run.planned.tasks[task.name]!;
  if (skipping) run.state.recordSkipping(task.name, skipping, Date.now());
  return numbersIn(skipping?.reuse?.toRun ?? [[0, instances]]);
}

/** @param indexes the instances that have run. Failures: ProgramFailed. */
export function outcomeOf(run: PlannedRun, task: Task, indexes: number[], results: TaskRunResult[]): TaskOutcome {
  const planned = run.planned.tasks[task.name]!;
  const { skipping } = planned;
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
  if (results[0]?.followed) run.followed.set(task.name, results[0].followed);
  return outcome;
}

export function passWithoutAttempt({ state }: PlannedRun, { name }: Task): TaskRunResult {
  const atMs = Date.now();
  const progress = { ...noProgress(1, 0), done: 1, startedAtMs: atMs, finishedAtMs: atMs };
  const decisions = [{ atMs, task: name, rule: 'checks', because: 'passed: the rows were checked while they were written' }];
  state.report(name, 0, progress, decisions, atMs);
  return { winners: { instances: 1, first: 1, exceptions: { 0: NO_WINNER } }, progress, decisions };
}

/** @returns whether the task is finished, because it is skipped and nobody reads its rows */
export function finishIfSkipped(run: PlannedRun, task: Task): boolean {
  if (!isSkipped(run.planned.tasks[task.name]!.skipping) || task.isResult) return false;
  run.state.finishTask(task.name, outcomeOf(run, task, beginTask(run, task), []), Date.now());
  return true;
}

/** The same for checks that need no attempt. */
export function finishIfPassed(run: PlannedRun, task: Task): boolean {
  if (!run.planned.tasks[task.name]!.hasPassed) return false;
  run.state.finishTask(task.name, outcomeOf(run, task, beginTask(run, task), [passWithoutAttempt(run, task)]), Date.now());
  return true;
}

export function finishFollower(run: PlannedRun, task: Task, { ms, table, report, ...result }: FollowerResult, leader: string): void {
  const indexes = beginTask(run, task);
  const atMs = Date.now();
  const { bytesIn, bytesOut, recordsIn, recordsOut } = result;
  const times = { attemptMs: ms, startedAtMs: atMs - ms, finishedAtMs: atMs };
  const progress = { ...noProgress(1, 0), done: 1, bytesIn, bytesOut, recordsIn, recordsOut, ...times };
  const decisions = [{ atMs, task: task.name, rule: 'batch', because: `it is a small query, and ran in the attempt of ${leader}` }];
  run.state.report(task.name, 0, progress, decisions, atMs);
  const outcome = outcomeOf(run, task, indexes, [{ winners: FIRST_ATTEMPT_WINS, table, report, progress, decisions }]);
  run.state.finishTask(task.name, outcome, atMs);
  countMetric('tasks', 1, { outcome: 'done' });
  countMetric('instances');
}

export function rowsOf(run: PlannedRun, { name, checksOf }: Task, winners: Winners): Promise<InstanceValues[]> {
  const summary = checksOf === undefined ? `read the result of ${name}` : `see whether the checks of ${checksOf} have passed`;
  const request = {
    runId: workflowInfo().runId,
    table: tableOf(run, name, winners),
    secrets: run.secrets,
    isChecks: checksOf !== undefined,
  };
  return activities.readRows.executeWithOptions({ summary }, [request]);
}

/** Failures: CheckFailed. @returns the outcome with the warnings of the checks, which are kept with it for the runs that skip them */
export async function judgeChecks(run: PlannedRun, task: Task, outcome: TaskOutcome): Promise<TaskOutcome> {
  const problems = (await rowsOf(run, task, outcome.winners)).map(({ problem }) => String(problem)).sort();
  const warnings = asWarnings(problems.filter(isWarning));
  const failures = problems.filter((problem) => !isWarning(problem));
  if (failures.length === 0) return { ...outcome, report: { ...outcome.report, ...joinNotes(outcome.report, warnings) } };
  run.state.failedChecks.set(task.name, problems);
  throw ApplicationFailure.nonRetryable(`${task.checksOf} has failed its checks: ${failures.join('\n')}`, 'CheckFailed', {
    task: task.checksOf,
    facts: { cause: failures.map(withoutCount).join('; '), examplesOf: { runId: workflowInfo().runId, task: task.name } },
  });
}
