/**
 * The logic of a JobMaster: which step of a job comes next. It is pure. The workflow carries out `step`, and passes the event with which that ended
 * to `handle`. A step has all that it needs, so only those after the planning have a `PlannedRun`.
 *
 *     claim → promote → watchDeadline → waitForPrerequisites → plan → run → check → stage ⇄ commit → afterPublishing → cleanUp → end
 *     any of them but the first fails → explain → planOnFailure → runOnFailure → cleanUp → end
 *
 * Steps that a job does not need are left out. Invariants:
 * - a run commits at most once, and not at all if the run that it retries has published;
 * - a run that has had any effect cleans up, however it ends;
 * - the first failure is the job's. Later ones become notes.
 */

import { assertInvariant } from '../../../base/assert.ts';
import type { Publication } from '../../connections-contract.ts';
import type { EarlierRun, JobPhase, JobResult } from '../../progress-contract.ts';
import { ALREADY_RETRIED } from '../../request-contract.ts';
import type { StagedWrites } from '../../writes-contract.ts';
import { ownerOf, type Task } from '../document/job.ts';
import { rowCountWarnings } from '../reuse/row-counts.ts';
import type { JobFailure } from './job-failure.ts';
import type { JobRun, PlannedRun } from './job-run.ts';
import { judgeFailure } from './restart.ts';

/** The run whose work this one takes up. */
export interface Claim {
  retryOf: string;
  isRerun?: true;
}

export interface JobStart {
  /** For a restart. */
  document: unknown;
  claim: Claim | undefined;
  /** The run that this one continues, if the job has restarted itself. */
  previousRunId: string | undefined;
}

export type JobEnd =
  | { kind: 'done'; result: JobResult }
  | { kind: 'failed' | 'cancelled'; failure: JobFailure }
  | { kind: 'restart'; failure: JobFailure; document: unknown };

export type JobStep =
  | { kind: 'claim'; claim: Claim }
  | { kind: 'promote'; trialRunId: string }
  | { kind: 'watchDeadline' | 'waitForPrerequisites' }
  /** `continues`: the run that could not publish because of a conflict. */
  | { kind: 'plan'; continues: string | undefined }
  | { kind: 'run' | 'check' | 'afterPublishing'; run: PlannedRun }
  | { kind: 'stage'; run: PlannedRun; round: number }
  | { kind: 'commit'; run: PlannedRun; round: number; writes: StagedWrites; publication: Publication }
  | { kind: 'explain' | 'planOnFailure'; failure: JobFailure }
  | { kind: 'runOnFailure'; run: PlannedRun; failure: JobFailure }
  | { kind: 'cleanUp' | 'end'; end: JobEnd };

export type JobEvent =
  | { kind: 'done' }
  | { kind: 'refused'; retriedBy: string }
  | { kind: 'awaited'; runs: EarlierRun[] }
  | { kind: 'planned'; run: PlannedRun }
  /** `more`: what a pipeline has returned, and what kinds of tasks add to the result. */
  | { kind: 'ran'; more: Partial<JobResult> }
  | { kind: 'staged'; writes: StagedWrites }
  /** From `explain`, it has the failure with its explanation. */
  | { kind: 'failed'; failure: JobFailure };

/** One of the concurrent writers of a table wins in each round. */
const ROUNDS_MAX = 30;
/** Maximum length of the failure message that a program gets in its environment. */
const FAILURE_TEXT_MAX = 8_192;

/** The other steps keep the phase. */
const PHASES: Partial<Record<JobStep['kind'], JobPhase>> = {
  promote: 'publishing',
  watchDeadline: 'planning',
  waitForPrerequisites: 'waiting',
  plan: 'planning',
  run: 'running',
  stage: 'publishing',
  afterPublishing: 'running',
  runOnFailure: 'running',
};

export class JobMaster {
  readonly #run: JobRun;
  readonly #start: JobStart;
  /** The steps up to the planning that are still to come. */
  readonly #first: JobStep[];
  #step: JobStep;
  #moreResult: Partial<JobResult> = {};

  constructor(run: JobRun, start: JobStart) {
    this.#run = run;
    this.#start = start;
    const [first, ...others] = firstSteps(run, start);
    this.#first = others;
    this.#step = this.#enter(first!);
  }

  get step(): JobStep {
    return this.#step;
  }

  handle(event: JobEvent, nowMs: number): void {
    const next = event.kind === 'failed' ? this.#afterFailure(event.failure, nowMs) : this.#afterSuccess(event, nowMs);
    this.#step = this.#enter(next);
  }

  #enter(step: JobStep): JobStep {
    const { state } = this.#run;
    state.phase = PHASES[step.kind] ?? state.phase;
    return step;
  }

  // ---- the way to success ----

  #afterSuccess(event: JobEvent, nowMs: number): JobStep {
    const step = this.#step;
    switch (step.kind) {
      case 'claim':
        return event.kind === 'refused' ? this.#refuse(event.retriedBy, nowMs) : this.#first.shift()!;
      case 'promote':
      case 'watchDeadline':
        return this.#first.shift()!;
      case 'waitForPrerequisites':
        this.#run.state.recordDependencies(expected(event, 'awaited').runs, nowMs);
        this.#run.timeoutStartMs = nowMs;
        return this.#first.shift()!;
      case 'plan':
        return beginRunning(expected(event, 'planned').run, step.continues, nowMs);
      case 'run':
        this.#moreResult = expected(event, 'ran').more;
        return { kind: 'check', run: step.run };
      case 'check':
        return this.#beginPublishing(step.run, nowMs);
      case 'stage': {
        // A run that begins after this commit gets a later time, however late the commit's answer is.
        const publication = { runId: step.run.runId, atMs: nowMs };
        return { ...step, kind: 'commit', writes: expected(event, 'staged').writes, publication };
      }
      case 'commit':
        return this.#afterCommit(step.run, step.publication, nowMs);
      case 'afterPublishing':
        return this.#succeed(nowMs);
      case 'explain':
        return this.#handleFailure(step.failure, nowMs);
      case 'planOnFailure':
        return { kind: 'runOnFailure', run: expected(event, 'planned').run, failure: step.failure };
      case 'runOnFailure':
        return this.#fail(step.failure, nowMs);
      case 'cleanUp':
      case 'end':
        return { kind: 'end', end: step.end };
    }
  }

  #beginPublishing(run: PlannedRun, nowMs: number): JobStep {
    const { state, planned } = run;
    state.addNotes(rowCountWarnings(run.linkedJob, (name) => state.taskProgress(name).recordsOut));
    if (planned.finished?.isPublished) return this.#afterCommit(run, planned.finished.publication, nowMs);
    return { kind: 'stage', run, round: 1 };
  }

  #afterCommit(run: PlannedRun, publication: Publication | undefined, nowMs: number): JobStep {
    run.publication = publication;
    if (!run.job.trial) run.state.markPublished(nowMs);
    return this.#hasTasksFor('published') ? { kind: 'afterPublishing', run } : this.#succeed(nowMs);
  }

  #succeed(nowMs: number): JobStep {
    const { state } = this.#run;
    state.markDone(nowMs);
    state.phase = 'done';
    return { kind: 'cleanUp', end: { kind: 'done', result: { ...state.result(), ...this.#moreResult } } };
  }

  // ---- the way after a failure ----

  #afterFailure(failure: JobFailure, nowMs: number): JobStep {
    const step = this.#step;
    switch (step.kind) {
      case 'claim':
        return this.#endWithoutEffect(failure, nowMs);
      case 'commit':
        if (failure.type !== 'OutputChanged' || step.round === ROUNDS_MAX) break;
        // A merge, or a load that is left out as unchanged, is for one version of its table. Only the loads are repeated.
        step.run.hasLostCommit = true;
        step.run.preparedLoads.clear();
        return { kind: 'stage', run: step.run, round: step.round + 1 };
      case 'explain':
        return this.#handleFailure(failure, nowMs);
      case 'planOnFailure':
      case 'runOnFailure': {
        const reason = failure.isCancellation ? 'the job was cancelled' : failure.message.split('\n', 1)[0];
        this.#run.state.endNotes.push(`the tasks with "when: failed" did not succeed: ${reason}`);
        return this.#fail(step.failure, nowMs);
      }
      case 'cleanUp':
        return { kind: 'end', end: endBy(failure) };
    }
    const verdict = judgeFailure(this.#run, this.#start.document, failure, nowMs);
    if (verdict.kind === 'fail') return failure.isCancellation ? this.#fail(failure, nowMs) : { kind: 'explain', failure: verdict.failure };
    this.#recordFailure(failure, nowMs);
    return { kind: 'cleanUp', end: { ...verdict, failure } };
  }

  #handleFailure(failure: JobFailure, nowMs: number): JobStep {
    const run = this.#run;
    if (!this.#hasTasksFor('failed')) return this.#fail(failure, nowMs);
    const message = failure.message.replaceAll('\0', '').slice(0, FAILURE_TEXT_MAX);
    run.failureVariables = { FEITIAN_FAILURE: message, FEITIAN_FAILED_TASK: ownerOf(failure.task ?? '') };
    return run.isPlanned() ? { kind: 'runOnFailure', run, failure } : { kind: 'planOnFailure', failure };
  }

  #fail(failure: JobFailure, nowMs: number): JobStep {
    const end = endBy(failure);
    this.#recordFailure(failure, nowMs);
    this.#run.state.phase = end.kind;
    return { kind: 'cleanUp', end };
  }

  #refuse(retriedBy: string, nowMs: number): JobStep {
    const message = `the failed run has already been retried or run again, by a later run of ${retriedBy}; if that has failed too, retry that`;
    return this.#endWithoutEffect({ type: ALREADY_RETRIED, message }, nowMs);
  }

  /** It has no tasks for failures and no record in Shennong, where it would hide the outcome of the other retry. */
  #endWithoutEffect(failure: JobFailure, nowMs: number): JobStep {
    this.#fail(failure, nowMs);
    return { kind: 'end', end: endBy(failure) };
  }

  #recordFailure({ task, isCancellation, message }: JobFailure, nowMs: number): void {
    const { state } = this.#run;
    state.failedTask ??= task;
    state.markFailed(isCancellation ? undefined : message, nowMs);
  }

  #hasTasksFor(when: Task['when']): boolean {
    const { state, job } = this.#run;
    return !state.isTrial && Object.values(job.tasks).some((task) => task.when === when);
  }
}

function firstSteps({ job, state }: JobRun, { claim, previousRunId }: JobStart): JobStep[] {
  const steps: JobStep[] = [];
  if (claim) steps.push({ kind: 'claim', claim });
  if (job.promotes) steps.push({ kind: 'promote', trialRunId: job.promotes });
  if (job.due && !job.trial && !job.promotes) steps.push({ kind: 'watchDeadline' });
  if (job.after && !job.promotes) steps.push({ kind: 'waitForPrerequisites' });
  return [...steps, { kind: 'plan', continues: state.conflicts.length > 0 ? previousRunId : undefined }];
}

/** In a retry, the tasks that the plan takes over from the failed run count as finished. */
function beginRunning(run: PlannedRun, continues: string | undefined, nowMs: number): JobStep {
  const { done = {}, repairs = 0 } = run.planned.finished ?? {};
  const retryOf = continues ?? run.job.retryOf ?? run.job.promotes;
  if (retryOf !== undefined) run.state.recordRetryOf(retryOf, done, nowMs);
  run.repairs = repairs;
  return { kind: 'run', run };
}

const endBy = (failure: JobFailure): JobEnd & { kind: 'failed' | 'cancelled' } => ({
  kind: failure.isCancellation ? 'cancelled' : 'failed',
  failure,
});

function expected<Kind extends JobEvent['kind']>(event: JobEvent, kind: Kind): JobEvent & { kind: Kind } {
  assertInvariant(event.kind === kind, 'each step ends with its own event');
  return event as JobEvent & { kind: Kind };
}
