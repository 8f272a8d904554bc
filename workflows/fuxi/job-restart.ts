/**
 * After three kinds of failure, a job starts again by itself (continue-as-new):
 * - A conflict: data that it has read and would replace was changed meanwhile. Like a retry, the new run repeats only the tasks whose input has
 *   changed, and those after them.
 * - An output of an earlier run was lost while the job used it. The new run skips nothing.
 * - A value does not fit the type that was inferred from samples. The new run has the right type in its document.
 */

import { ApplicationFailure, CancellationScope, CancelledFailure, isCancellation, workflowInfo } from '@temporalio/workflow';
import type { TypeSuggestion } from '../../services/datasets/contract.ts';
import { withPipeTypes, withTaskTypes } from '../../services/datasets/core/type-mismatch.ts';
import { ownerOf } from '../../services/fuxi/core/document/job.ts';
import { tableSourcesOf } from '../../services/fuxi/core/document/task-graph.ts';
import { readVersions } from '../../services/fuxi/core/record/released.ts';
import { DEFINITION } from '../../services/fuxi/core/reuse/task-definition.ts';
import { rootCauseOf } from '../root-cause.ts';
import type { JobRun } from './job-run.ts';
import { failedTaskOf } from './task-master-runner.ts';

/** One of several conflicting jobs wins in each round. More rounds would not help against a steady writer. */
const RUNS_MAX = 5;

/** Returns the document with which the job starts again, or undefined if the failure stands. */
export function documentForRestart(run: JobRun, document: unknown, error: unknown): unknown {
  if (isConflict(error)) return document;
  if (isCancellation(error) || run.state.isPublished) return undefined;
  const cause = rootCauseOf(error);
  const failed = failedTaskOf(error);
  const facts = failed?.task === undefined ? {} : (failed.facts ?? {});
  const isLost = facts.isKeptOutputLost || (cause as ApplicationFailure).type === 'KeptOutputLost';
  if (run.maySkipTasks && !run.state.skipsNothing && (isLost || mayHaveLostTable(run, failed?.task, cause))) {
    run.state.skipsNothing = true;
    return document;
  }
  // A correction would break the signature of a signed job.
  return facts.suggestion && !run.job.submitter ? withCorrectedTypes(run, document, ownerOf(failed!.task), facts.suggestion) : undefined;
}

/** The output of a skipped task may be among the files of its SQL table, which a runner can't tell from other input. */
export function mayHaveLostTable({ linkedJob: { tasks }, state }: JobRun, reader: string | undefined, cause: Error): boolean {
  const task = reader === undefined ? undefined : (tasks[reader] ?? tasks[ownerOf(reader)]);
  if (!task || !['InputNotFound', 'StorageFailed'].includes((cause as ApplicationFailure).type!)) return false;
  return tableSourcesOf(task).some((source) => tasks[source]!.load && state.reusedBy(source).reused);
}

function withCorrectedTypes({ planned, state }: JobRun, document: unknown, task: string, suggestion: TypeSuggestion): unknown {
  const corrected = withPipeTypes(document, task, suggestion) ?? withTaskTypes(document, task, suggestion);
  const definition = readVersions(planned?.tasks[task]?.programs)[DEFINITION];
  if (corrected && definition) state.definitions = { ...state.definitions, [task]: definition };
  return corrected;
}

function conflictOf(error: unknown): ApplicationFailure | undefined {
  const cause = rootCauseOf(error);
  const hasType = cause instanceof ApplicationFailure && cause.type === 'Conflict';
  return hasType && (cause.details?.[0] as { mayRestart?: true } | undefined)?.mayRestart ? cause : undefined;
}

export const isConflict = (error: unknown): boolean => conflictOf(error) !== undefined;

/** Notes a conflict. @returns the error with which the job goes on: the same one, unless it can't start again after a conflict */
export function recordConflict({ state, job }: JobRun, error: unknown): unknown {
  const conflict = conflictOf(error);
  if (!conflict) return error;
  // Publishing can't be cancelled, and a new run would not know of the request.
  if (CancellationScope.current().consideredCancelled) return new CancelledFailure('the job was cancelled');
  const runs = state.conflicts.length + 1;
  const hasExpired = job.submitter !== undefined && Date.now() >= job.submitter.expires * 1_000;
  if (runs < RUNS_MAX && !hasExpired) {
    state.conflicts.push(conflict.message);
    return error;
  }
  const why = hasExpired ? "the job's signature has expired" : `that happened in each of ${runs} runs`;
  const advice =
    'Nothing is published. Retry the job while nothing else writes there, or let it replace only partitions that nothing else writes';
  return ApplicationFailure.nonRetryable(`${conflict.message}, and ${why}. ${advice}`, 'Conflict');
}

/** The previous run, whose finished tasks this one takes over. */
export const conflictedRunOf = ({ state }: JobRun): string | undefined =>
  state.conflicts.length > 0 ? workflowInfo().continuedFromExecutionRunId : undefined;
