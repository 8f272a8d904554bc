/** Determines a job's date (the local time that it runs for), checks how it was started (by hand or on a schedule), and validates its document. */

import { defineSearchAttributeKey } from '@temporalio/common';
import { upsertMemo, upsertSearchAttributes, workflowInfo } from '@temporalio/workflow';
import { joinNotes, type Notes } from '../../services/base/notes.ts';
import type { Problem } from '../../services/base/problems.ts';
import { timetableOf } from '../../services/base/timetable.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import type { ParsedJob } from '../../services/fuxi/core/document/job.ts';
import { originOf } from '../../services/fuxi/core/document/origin.ts';
import { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import type { JobControls } from '../../services/fuxi/core/job-master/job-state.ts';
import { type JsonObject, withDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import { identityOf, SCHEDULE_MEMO, withScheduleFields } from '../../services/fuxi/core/schedule/run-identity.ts';
import {
  cronWorkflowProblems,
  runsOncePerDate,
  scheduledProblems,
  scheduleNotes,
  unscheduledNotes,
} from '../../services/fuxi/core/schedule/start-checks.ts';
import { fetchedIn, sourceNotesIn } from '../../services/fuxi/core/sources/describe-source.ts';
import type { JobResult } from '../../services/fuxi/progress-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { plannedStartMs, runStart } from './job-times.ts';
import { showPhase } from './job-view.ts';
import { countMetric } from './metrics.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';
import { runStep } from './short-steps.ts';

const SCHEDULED_BY = defineSearchAttributeKey('TemporalScheduledById', 'KEYWORD');

const READ_OPTIONS = { startToCloseTimeout: '30 seconds', retry: { initialInterval: '1 second', maximumInterval: '15 seconds' } } as const;

export interface JobStart {
  /** The job document, with its date filled in if it needs one. */
  document: unknown;
  problems: Problem[];
  notes: Notes;
  /** Set if this run is a duplicate: the workflow id of the run that the schedule started for the same local time, before the clocks went back. */
  duplicateOf?: string;
}

/** @param isRestart the job has restarted itself, so `given` was already checked */
export async function resolveJobStart(given: unknown, { isRestart }: { isRestart: boolean }): Promise<JobStart> {
  const isReadable = typeof given === 'object' && given !== null;
  const found = isReadable && !isRestart ? await checkStart(given as JsonObject) : {};
  return { problems: [], notes: {}, ...found, document: withDate(withScheduleFields(given, workflowInfo().memo), plannedStartMs()) };
}

/** Failures: InvalidJob. */
export function validate({ document, problems, notes }: JobStart, controls: JobControls | undefined): JobRun {
  const parsed: ParsedJob = problems.length > 0 ? { ok: false, problems } : readDocument(document);
  if (!parsed.ok) {
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: 'failed' }]);
    if (!(document as JsonObject | null)?.trial) countMetric('jobs', 1, { outcome: 'failed' });
    throw invalidDocument('InvalidJob', parsed.problems);
  }
  const { runId, startTime } = workflowInfo();
  const run = new JobRun(parsed.job, originOf(document as JsonObject, runStart()), { runId, startedAtMs: startTime.getTime() }, Date.now());
  run.state.sourceNotes = sourceNotesIn(workflowInfo().memo);
  if (run.job.partOf === undefined) {
    run.state.startNotes = notes.notes ?? [];
    run.state.startWarnings = notes.warnings ?? [];
  }
  if (controls?.pausedTasks) run.state.restoreControls(controls);
  return run;
}

/** Ends without work, and without a record in Shennong. */
export function endAsDuplicate(run: JobRun, duplicateOf: string): JobResult {
  run.state.startNotes = [`the clocks have gone back, and ${duplicateOf} is the run for this time, so this run does nothing`];
  showPhase(run, 'done');
  return { outputs: [], tasks: {} };
}

async function checkStart(document: JsonObject): Promise<Partial<JobStart>> {
  const { typedSearchAttributes, cronSchedule, memo } = workflowInfo();
  const scheduleId = typedSearchAttributes.get(SCHEDULED_BY);
  // Only `feitian job` and applies set `memo.source` before the start, and they have already shown their warnings.
  const isFromPlainClient = memo?.source === undefined || (scheduleId === undefined && fetchedIn(memo) !== undefined);
  if (scheduleId === undefined) {
    const problems = cronSchedule ? cronWorkflowProblems(document) : [];
    if (problems.length > 0) return { problems };
    return isFromPlainClient ? { notes: unscheduledNotes(document) } : {};
  }
  const { problems = [], notes = {} } =
    isFromPlainClient || document.schedule === undefined ? await readSchedule(scheduleId, document) : {};
  const duplicateOf = problems.length === 0 ? await findEarlierDuplicate(document) : undefined;
  return { problems, notes, ...(duplicateOf ? { duplicateOf } : {}) };
}

/** Reads and checks the Temporal schedule that started the job, in a local activity. Warns if nobody would be notified of a failure (`isUntold`). */
async function readSchedule(scheduleId: string, document: JsonObject): Promise<Partial<JobStart>> {
  const { quotaGroup } = identityOf(document, runStart());
  const request = { scheduleId, quotaGroup, timezone: typeof document.timezone === 'string' ? document.timezone : undefined };
  const { fields, isUntold } = await runStep(READ_OPTIONS, (steps) =>
    steps.readSchedule.executeWithOptions({ summary: 'read the time zone and the times of the schedule' }, [request]),
  );
  if (fields) upsertMemo({ [SCHEDULE_MEMO]: fields });
  const notifyNotes = isUntold ? ['nobody is told if this job fails; see: feitian job notify --help'] : [];
  return {
    problems: scheduledProblems(document, fields),
    notes: joinNotes(fields && scheduleNotes(document, fields, plannedStartMs()), notifyNotes),
  };
}

/**
 * Finds an earlier run for the same local time. When clocks go back, Temporal may start two runs for one time, or only the second. Each workflow id
 * ends with its scheduled timestamp.
 */
async function findEarlierDuplicate(document: JsonObject): Promise<string | undefined> {
  const { workflowId, memo } = workflowInfo();
  const fields = { ...(memo?.[SCHEDULE_MEMO] as JsonObject | undefined), ...document };
  const firstMs = timetableOf(fields).repeatedStartMs(plannedStartMs());
  const suffixOf = (ms: number): string => new Date(ms).toISOString().replace('.000Z', 'Z');
  const suffix = suffixOf(plannedStartMs());
  if (firstMs === undefined || !workflowId.endsWith(suffix) || !runsOncePerDate(fields)) return undefined;
  const earlierId = workflowId.slice(0, -suffix.length) + suffixOf(firstMs);
  const summary = 'look for a run for the same local time';
  return (await runStep(READ_OPTIONS, (steps) => steps.hasStarted.executeWithOptions({ summary }, [earlierId]))) ? earlierId : undefined;
}

/** If the parser throws, the document is invalid. Without this, Temporal would retry the workflow task forever. */
function readDocument(document: unknown): ParsedJob {
  try {
    return parseJob(document);
  } catch (error) {
    return { ok: false, problems: [{ path: '', message: `can't be read: ${error instanceof Error ? error.message : String(error)}` }] };
  }
}
