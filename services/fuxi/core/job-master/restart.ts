/**
 * After three kinds of failure, a job starts again by itself (continue-as-new):
 * - A conflict: data that it has read and would replace was changed meanwhile. Like a retry, the new run repeats only the tasks whose input has
 *   changed, and those after them.
 * - An output of an earlier run was lost while the job used it. The new run skips nothing.
 * - A value does not fit the type that was inferred from samples. The new run has the right type in its document.
 */

import type { TypeSuggestion } from '../../../datasets/contract.ts';
import { withPipeTypes, withTaskTypes } from '../../../datasets/core/type-mismatch.ts';
import { ownerOf } from '../document/job.ts';
import { tableSourcesOf } from '../document/task-graph.ts';
import { DEFINITION } from '../reuse/task-definition.ts';
import type { JobFailure } from './job-failure.ts';
import type { JobRun } from './job-run.ts';

/** One of several conflicting jobs wins in each round. More rounds would not help against a steady writer. */
const RUNS_MAX = 5;

export type Verdict = { kind: 'restart'; document: unknown } | { kind: 'fail'; failure: JobFailure };

/** Records in the run's controls what the next run must do differently. */
export function judgeFailure(run: JobRun, document: unknown, failure: JobFailure, nowMs: number): Verdict {
  const stands: Verdict = { kind: 'fail', failure };
  if (failure.mayRestart) return judgeConflict(run, document, failure, nowMs);
  if (failure.isCancellation || run.state.isPublished) return stands;
  if (run.maySkipTasks && !run.state.skipsNothing && hasLostKeptOutput(run, failure)) {
    run.state.skipsNothing = true;
    return { kind: 'restart', document };
  }
  const { task, facts } = failure;
  // A correction would break the signature of a signed job.
  if (task === undefined || !facts?.suggestion || run.job.submitter) return stands;
  const corrected = withCorrectedTypes(run, document, ownerOf(task), facts.suggestion);
  return corrected === undefined ? stands : { kind: 'restart', document: corrected };
}

function judgeConflict({ state, job }: JobRun, document: unknown, { message }: JobFailure, nowMs: number): Verdict {
  const runs = state.conflicts.length + 1;
  const hasExpired = job.submitter !== undefined && nowMs >= job.submitter.expires * 1_000;
  if (runs < RUNS_MAX && !hasExpired) {
    state.conflicts.push(message);
    return { kind: 'restart', document };
  }
  const why = hasExpired ? "the job's signature has expired" : `that happened in each of ${runs} runs`;
  const advice =
    'Nothing is published. Retry the job while nothing else writes there, or let it replace only partitions that nothing else writes';
  return { kind: 'fail', failure: { type: 'Conflict', message: `${message}, and ${why}. ${advice}` } };
}

function hasLostKeptOutput({ linkedJob: { tasks }, state }: JobRun, { type, task: name, facts }: JobFailure): boolean {
  if (type === 'KeptOutputLost' || facts?.isKeptOutputLost) return true;
  // The output of a skipped task may be among the files of its SQL table, which a runner can't tell from other input.
  const reader = name === undefined ? undefined : (tasks[name] ?? tasks[ownerOf(name)]);
  if (!reader || !['InputNotFound', 'StorageFailed'].includes(type)) return false;
  return tableSourcesOf(reader).some((source) => tasks[source]!.load && state.reusedBy(source).reused);
}

function withCorrectedTypes(run: JobRun, document: unknown, task: string, suggestion: TypeSuggestion): unknown {
  const corrected = withPipeTypes(document, task, suggestion) ?? withTaskTypes(document, task, suggestion);
  const definition = run.isPlanned() && run.planned.tasks[task]?.programs?.[DEFINITION];
  if (corrected && definition) run.state.definitions = { ...run.state.definitions, [task]: definition };
  return corrected;
}
