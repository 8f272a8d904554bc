/** Converts between Temporal's errors and the failures that the JobMaster knows. */

import { ApplicationFailure, CancellationScope, CancelledFailure, ChildWorkflowFailure, isCancellation } from '@temporalio/workflow';
import type { JobFailure } from '../../services/fuxi/core/job-master/job-failure.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';
import { failedTaskOf } from './task-master-runner.ts';

export function failureOf(error: unknown): JobFailure {
  const root = rootCauseOf(error);
  const type = (root instanceof ApplicationFailure && root.type) || root.name;
  const { task, facts, mayRestart }: Partial<JobFailure> = failedTaskOf(error) ?? {};
  const failure = { type, message: root.message, isCancellation: isCancellation(error), task, facts, error };
  if (type !== 'Conflict' || !mayRestart) return failure;
  // Publishing can't be cancelled, and a new run would not know of the request.
  if (CancellationScope.current().consideredCancelled) return failureOf(new CancelledFailure('the job was cancelled'));
  return { ...failure, mayRestart };
}

/** The error with which the job ends. It shows the root cause, which tells a person what to do, and keeps the chain of causes. */
export function errorOf(run: JobRun, failure: JobFailure): unknown {
  const { error = ApplicationFailure.nonRetryable(failure.message, failure.type) } = failure;
  const cause = error instanceof ChildWorkflowFailure ? error : undefined;
  return rootFailureOf(error, { defaultType: 'JobFailed', prefix: contextOf(run, failure), cause });
}

function contextOf({ state, inheritedPlanEvent }: JobRun, { task }: JobFailure): string {
  if (state.isPublished) return `the outputs are published, but then ${task?.endsWith('.export') ? 'an export' : 'a task'} failed: `;
  if (inheritedPlanEvent === undefined) return '';
  return `this run was reset in Temporal to a point after its planning, but the private files of the previous run are deleted; reset it to event ${inheritedPlanEvent} instead. The failure was: `;
}
