/**
 * Most periods can run any number of times. These can't: one that changes its own input, one whose input was deleted since, one that is history
 * (past-state.ts), and one whose rows a run would not replace (earlier-rows.ts).
 */

import { ownerOf } from '../../fuxi/core/document/job.ts';
import { isStepTable } from '../../fuxi/core/job-master/pipelines.ts';
import { briefly } from '../../fuxi/core/job-master/warnings.ts';
import type { CheckedRecord, Output, Reason } from '../../lineage/contract.ts';
import { describeReason } from '../../lineage/core/describe-reason.ts';
import { outputName } from '../../lineage/core/locations.ts';
import { findKeptRows, outsideAppendRisk, type PeriodWrites, parameterOrigin, supersededRecords } from './earlier-rows.ts';
import type { JobHistory } from './job-history.ts';
import { exportedOutputs, mergedOutputs } from './job-outputs.ts';
import { outputKey } from './match-outputs.ts';
import { pastStateRisk, presentStateCaveat } from './past-state.ts';
import { hasData, type Period } from './periods.ts';
import type { PresentRead } from './present-reads.ts';
import { outputsByTask, type PeriodTasks, type TaskGraph } from './spare-tasks.ts';

interface Evidence {
  records: readonly CheckedRecord[];
  /** The outputs that a run of the period also reads. */
  ownInputs: readonly Output[];
  isPipeline: boolean;
}

/** What a repair must know before it runs a period again. */
export interface Rerun {
  /** What harm another run could do. It then runs only if the user names its date. */
  risk?: string | undefined;
  /** With one of these risks, only a backfill that is no repair runs it. */
  riskKind?: 'history' | 'keptRows' | undefined;
  /** Set if the other tasks may run without those that have a risk. */
  tasks?: PeriodTasks | undefined;
  /** A change of its input that may be a deletion. Unless the user names its date, it must then not empty an output. */
  possibleDeletion?: string | undefined;
  /** For a past period with data: it becomes history when one of these tables changes. */
  presentReads?: readonly PresentRead[];
  /** The steps of the pipeline's present version are unknown, so they are assessed as they run (step-risk.ts). */
  checksSteps?: true;
  /** A warning for a run that does no harm. */
  caveat?: string | undefined;
  /** The earlier parameters of the schedule, whose batches the run replaces. */
  supersedes?: Record<string, string>[];
}

interface PeriodFacts extends PeriodWrites, Pick<Evidence, 'ownInputs'> {
  records: readonly CheckedRecord[];
  presentReads: readonly PresentRead[];
  /** Set for a document that can be cut into parts. */
  graph?: TaskGraph | undefined;
  /** Set for a pipeline of which no run shows the steps. `formerName` is from former-names.ts, and counts only if not even the open run shows them. */
  unknownSteps?: { formerName: string | undefined };
}

export function assessRerun(period: Period, facts: PeriodFacts): Rerun {
  const { history, job, ownInputs } = facts;
  const records = facts.records.filter((record) => ['current', 'superseded'].includes(parameterOrigin(history, record)));
  const evidence = { records, ownInputs, isPipeline: job.pipeline !== undefined };
  const pastReads = facts.presentReads.length > 0 && isPast(history, period) ? facts.presentReads : [];
  const undatedReads = pastReads.filter(({ isByDay }) => !isByDay);
  const hasPublished = hasData(period) || records.length > 0;
  const repetition = carriedRowsRisk(period, facts, evidence) ?? repetitionRisk(period, evidence);
  const harm = repetition ?? deletionRisk(records);
  const pastState = pastStateRisk(period, pastReads, records) ?? unrecordedRisk(period, { ...facts, records, presentReads: pastReads });
  const keptRows = findKeptRows(facts);
  // The period's own rows may have been corrected in the database, so naming the period is enough to read them again.
  const isLost = hasPublished && pastStateRisk(period, undatedReads, records) !== undefined;
  const superseded = new Map(supersededRecords(history, job, records).map(({ parameters }) => [JSON.stringify(parameters), parameters]));
  const outsideAppend = outsideAppendRisk(facts);
  // A part of a run makes no period succeed.
  const mayRunInPart = period.run?.outcome === 'done' && !repetition && !keptRows && !outsideAppend;
  return {
    risk:
      [harm ?? pastState, keptRows].filter(Boolean).join(', and ') || (outsideAppend ?? unknownStepsRisk(period, { ...facts, records })),
    tasks: mayRunInPart ? tasksOf(period, { ...facts, records, presentReads: pastReads }) : undefined,
    riskKind: keptRows ? 'keptRows' : isLost ? 'history' : undefined,
    possibleDeletion: possibleDeletion(period, evidence),
    ...(hasPublished ? { presentReads: pastReads } : { caveat: presentStateCaveat(history.name, undatedReads) }),
    ...(superseded.size > 0 && { supersedes: [...superseded.values()] }),
  };
}

/** An export has no record, and that of a merge goes to the next period. The records of other tasks don't show whether their input has changed. */
function unrecordedRisk(period: Period, { history, job, records, presentReads }: PeriodFacts): string | undefined {
  if (presentReads.length === 0 || !hasData(period)) return undefined;
  const unrecorded = [...exportedOutputs(job), ...mergedOutputs(history.document!, job)].map(outputKey);
  const outputs = outputsByTask(job);
  const reads = presentReads
    .filter(({ task }) => outputs.get(task)?.some((key) => unrecorded.includes(key)))
    .filter(({ task }) => !records.some((record) => ownerOf(record.task) === task));
  return pastStateRisk(period, reads, []);
}

function tasksOf(period: Period, { graph, history, job, records, presentReads }: PeriodFacts): PeriodTasks | undefined {
  const deleted = records.filter((record) => deletionRisk([record])).map(({ task }) => ownerOf(task));
  if (!graph || presentReads.length + deleted.length === 0) return undefined;
  const recorded = new Set(records.map(({ task }) => ownerOf(task)));
  const historic = presentReads
    .filter((read) => !recorded.has(read.task) || pastStateRisk(period, [read], records))
    .map(({ task }) => task);
  const outputs = outputsByTask(job);
  // The order of merges is kept for whole periods only.
  const merged = mergedOutputs(history.document!, job).map(outputKey);
  const merging = [...outputs].filter(([, keys]) => keys.some((key) => merged.includes(key))).map(([task]) => task);
  // A renamed task may have made any of the outputs.
  if (deleted.some((task) => !outputs.has(task))) return undefined;
  return { graph, outputs, atRisk: [...deleted, ...historic, ...merging] };
}

function unknownStepsRisk(period: Period, { unknownSteps, history, records }: PeriodFacts): string | undefined {
  if (!unknownSteps) return undefined;
  const unknown = 'no record of a successful run shows the steps of the pipeline';
  if (unknownSteps.formerName)
    return `${unknown}, so it may replace or repeat what the job ${unknownSteps.formerName}, which has no schedule, has written for this period`;
  const hasOutput = records.some(({ output }) => !isStepTable(output.location));
  return hasOutput && isPast(history, period) ? `${unknown}, so it may replace history with today's data` : undefined;
}

/** Whether the time of a later period has come. */
const isPast = ({ timetable, now }: JobHistory, { period, date }: Period): boolean =>
  timetable.dates(date, now, 1).some((each) => timetable.periodOf(each) > period);

/** Incremental models and snapshots take each run as the latest, so an earlier period must not run for the first time either. */
function carriedRowsRisk(period: Period, { job, history }: PeriodFacts, evidence: Evidence): string | undefined {
  const tables = Object.values(job.tasks).flatMap(({ lastRun }) => lastRun?.history ?? []);
  if (tables.length === 0) return undefined;
  const hasLaterRun = history.runs.some(({ outcome, date }) => outcome === 'done' && history.timetable.periodOf(date) > period.period);
  if (!hasLaterRun && !mayHavePublished(period, evidence)) return undefined;
  return `each run builds on the earlier rows of ${briefly(tables)}, so another one adds to that history instead of correcting it`;
}

/** Says why another run of the period would repeat a change, if so. */
function repetitionRisk(period: Period, evidence: Evidence): string | undefined {
  const [own] = evidence.ownInputs;
  if (own && mayHavePublished(period, evidence))
    return `it reads and replaces ${outputName(own)}, so another run applies its change once more`;
  if (evidence.records.some(({ isFedBack }) => isFedBack))
    return 'another job has made its input from its own output or a later one, so another run applies its change once more';
  return undefined;
}

function deletionRisk(records: readonly CheckedRecord[]): string | undefined {
  const deletion = findDeletion(records, 'certain');
  return deletion && `${deletion}, so another run loses what was made of it`;
}

/** Names a change of the period's input that may be a deletion. */
function possibleDeletion({ state, run }: Period, { records, isPipeline }: Evidence): string | undefined {
  const found = findDeletion(records, 'possible');
  if (found || !isPipeline || state !== 'failed') return found;
  // A repair that has refused to publish has renewed the records of its earlier steps, which now show no change.
  return run?.facts ? run.facts.doubt : 'its input may have been deleted';
}

function findDeletion(records: readonly CheckedRecord[], kind: Reason['deletion']): string | undefined {
  const reason = records.flatMap(({ reasons }) => reasons).find(({ deletion }) => deletion === kind);
  return reason && describeReason(reason);
}

function mayHavePublished({ state, run, hasSucceeded }: Period, { records, isPipeline }: Evidence): boolean {
  if (run?.outcome === 'done' || hasSucceeded || records.some(({ ownInputs }) => ownInputs)) return true;
  if (state !== 'failed' || isPipeline) return false;
  // A job can fail after it has published, or be terminated just then. A later run may have replaced its records.
  return run?.facts?.mayHavePublished ?? true;
}
