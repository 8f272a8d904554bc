/** Reads what each period of one job reads and writes, and what another run of it would risk. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { changingInputs, mayRead, outputKey } from '../../activities/fuxi/schedule/match-outputs.ts';
import { type DeclaredInput, declaredInputs } from '../../services/fuxi/core/document/declared-data.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { watchedInputs } from '../../services/fuxi/core/schedule/watched-inputs.ts';
import type { CheckedRecord, LineageRecord, Output } from '../../services/lineage/contract.ts';
import { isDatabasePath } from '../../services/lineage/core/locations.ts';
import { datesSharing } from '../../services/lineage/core/output-dates.ts';
import { areSameParameters } from '../../services/shennong/core/schedule-parameters.ts';
import type { LedgerRun } from '../../services/shennong/jobs-contract.ts';
import { append } from './append.ts';
import type { JobRecords } from './check-periods.ts';
import { formerJobsOf } from './former-names.ts';
import type { JobHistory } from './job-history.ts';
import { exportedOutputs, mergedOutputs, rereadExports, writtenOutputs } from './job-outputs.ts';
import type { DeclaredPeriod } from './link-periods.ts';
import type { Period } from './periods.ts';
import { isSameVersion, pipelineOf } from './pipeline-programs.ts';
import { joinSteps } from './pipeline-steps.ts';
import type { PlannerSources } from './planner-sources.ts';
import { findPresentReads, withOtherDates } from './present-reads.ts';
import { assessRerun } from './rerun-risk.ts';

/** A date for which no job has run. Parsing a document for it shows which inputs don't depend on the date. */
export const FAR_FUTURE = '2999-01-01';
/** Differs from it in each part. */
const OTHER_DATE = '2888-06-15T13:37';
const OUTPUTS_PER_CALL = 1_000;

type JobOwner = Pick<Job, 'quotaGroup' | 'parameters'>;

interface PeriodOptions {
  records: JobRecords;
  isChosen(period: Period): boolean;
  /** Finds out whether a period is stale. */
  check?(period: Period): Promise<Period>;
  scheduled(name: string): JobOwner | undefined;
  /** The steps of a pipeline's open run, in place of those of its latest successful one. */
  begun?: RunSteps;
}

export async function readPeriods(
  sources: PlannerSources,
  history: JobHistory,
  all: readonly Period[],
  options: PeriodOptions,
): Promise<DeclaredPeriod[]> {
  const { name, scheduledSince, timetable } = history;
  const document = history.document!;
  const resolvedAt = async (date: string): Promise<Job> => sources.resolve(await sources.jobAt(document, date));
  const farFutureJob = await resolvedAt(FAR_FUTURE);
  const farFutureInputs = inputsOf(document, farFutureJob);
  const isPipeline = document.pipeline !== undefined;
  const latest = isPipeline ? await linkSteps(sources, history, options.begun ?? (await latestSteps(sources, history))) : undefined;
  const recorded = recordedData(history, options.records, latest);
  const mergedBySteps = new Set(latest && mergedOutputs(document, latest.steps).map(({ location }) => location));
  const stepOutputs = latest?.isCurrent ? writtenOutputs(latest.steps).map(outputKey) : undefined;
  const presentReads = latest
    ? await findPresentReads(document, latest.linked, withOtherDates(latest.linked), sources)
    : await findPresentReads(document, farFutureJob, await resolvedAt(OTHER_DATE), sources);
  const former = formerJobsOf(sources, history);
  const runsByPeriod = new Map<string, LedgerRun[]>();
  for (const run of history.runs.toSorted((a, b) => b.atMs - a.atMs)) append(runsByPeriod, timetable.periodOf(run.date), run);

  const periods: DeclaredPeriod[] = [];
  for (const period of all) {
    // The worker has other work, and a job without queries never waits here.
    await nextTurn();
    const job = await resolvedAt(period.date);
    const inputs = inputsOf(document, job);
    const outputs = isPipeline ? recorded.outputsOf(period) : writtenOutputs(job);
    const ownInputs = outputs.filter((output) =>
      isPipeline ? recorded.ownInputs.has(outputKey(output)) : inputs.some((input) => mayRead(input, output)),
    );
    ownInputs.push(...rereadExports(job));
    const merged = isPipeline ? outputs.filter(({ location }) => mergedBySteps.has(location)) : mergedOutputs(document, job);
    const [runs = [], records = []] = [runsByPeriod.get(period.period), options.records.byPeriod.get(period.period)];
    const rerun = await assessRerun(period, {
      history,
      job,
      runs,
      records,
      steps: latest?.linked,
      formerRows: await former.findRows(latest ? { ...latest.linked, period: period.period } : job),
      ...(isPipeline && !latest && { unknownSteps: { formerName: options.begun && (await former.findName(period.period)) } }),
      readTable: sources.readTable,
      ownInputs,
      presentReads,
    });
    if (isPipeline && (!latest || latest.isOfOtherVersion)) rerun.checksSteps = true;
    const isChosen = options.isChosen(period);
    const keys = {
      outputs: outputs.map(outputKey),
      ownInputs: ownInputs.map(outputKey),
      merged: merged.map(outputKey),
      stepOutputs,
    };
    periods.push({
      node: { ...((await options.check?.(period)) ?? period), ...keys, job: name, isChosen, isPipeline, ...rerun, upstream: new Map() },
      inputs,
      checkedInputs: declaredInputs(job).filter((input) => !inputs.includes(input)),
      // An outside table has no versions, so nothing counts as made from it.
      outputs: outputs.filter(({ location }) => !isDatabasePath(location)),
      after: (job.after?.jobs ?? []).filter((awaited) => refersToSchedule(awaited, options.scheduled(awaited.name))),
      recordedInputs: ownInputs,
      farFutureInputs: period.run || isChosen || period.date >= scheduledSince! ? undefined : farFutureInputs,
    });
  }

  // Only lineage knows whether a pipeline reads its own earlier periods.
  const published = isPipeline ? periods.flatMap(({ outputs }) => outputs).filter(({ location }) => !isStepTable(location)) : [];
  const byPeriod = new Map(periods.map((each) => [each.node.period, each]));
  for (const { output, reader } of await readersOf(sources, distinctOutputs(published)))
    if (reader.job === name) byPeriod.get(timetable.periodOf(reader.date))?.recordedInputs.push(output);
  return periods;
}

interface RunSteps {
  date: string;
  steps: Job | undefined;
  isOfOtherVersion?: boolean;
  /** The run had the present version and parameters. */
  isCurrent?: boolean;
}

interface PeriodSteps extends RunSteps, Pick<Period, 'period'> {
  steps: Job;
  /** The same, with the tables that they would read now. */
  linked: Job;
}

/** The records of outputs show neither exports nor conditions, so the steps of a pipeline's latest successful run have to, even with other parameters. */
async function latestSteps({ lineage }: PlannerSources, { runs, parameters, document }: JobHistory): Promise<RunSteps | undefined> {
  const done = runs.filter(({ outcome }) => outcome === 'done').sort((a, b) => b.atMs - a.atMs);
  const run = done.find((each) => areSameParameters(each.parameters, parameters)) ?? done[0];
  const ran = run?.facts?.pipeline;
  if (!ran) return undefined;
  const steps = joinSteps((await lineage.stepsOfRun({ runId: run.runId, quotaGroup: run.quotaGroup, withPlans: true })).jobs);
  const isOfOtherVersion = !isSameVersion(ran, pipelineOf(document!));
  return { date: run.date, steps, isOfOtherVersion, isCurrent: !isOfOtherVersion && areSameParameters(run.parameters, parameters) };
}

async function linkSteps(sources: PlannerSources, { timetable }: JobHistory, run: RunSteps | undefined): Promise<PeriodSteps | undefined> {
  if (!run?.steps) return undefined;
  const { steps, date } = run;
  const linked = await sources.link(steps);
  return { ...run, steps, period: timetable.periodOf(date), linked: linked.ok ? await sources.resolve(linked.job) : steps };
}

interface RecordedData {
  outputsOf(period: Period): Output[];
  /** The keys of the outputs that some run has also read. */
  ownInputs: Set<string>;
}

/** A pipeline declares no inputs and outputs, so lineage has to tell them. */
function recordedData({ parameters }: JobHistory, records: JobRecords, latest: PeriodSteps | undefined): RecordedData {
  const isOwn = (record: CheckedRecord): boolean => isDeepStrictEqual({ ...record.parameters }, parameters);
  const all = [...records.byOutput.values()].filter(isOwn);
  const exported = latest ? exportedOutputs(latest.steps).map((output) => ({ ...latest, output })) : [];
  const shared = [...all, ...exported].flatMap((record) => {
    const isWrittenOn = datesSharing(outputKey(record.output), record);
    return isWrittenOn ? [{ ...record, isWrittenOn }] : [];
  });
  const recordsOf = ({ period }: Period): CheckedRecord[] => (records.byPeriod.get(period) ?? []).filter(isOwn);
  return {
    outputsOf: (period) =>
      distinctOutputs([...recordsOf(period), ...shared.filter(({ isWrittenOn }) => isWrittenOn(period.date))].map(({ output }) => output)),
    ownInputs: new Set([...all.flatMap(({ ownInputs = [] }) => ownInputs), ...(latest ? rereadExports(latest.steps) : [])].map(outputKey)),
  };
}

export async function readersOf(
  { lineage }: PlannerSources,
  outputs: readonly Output[],
): Promise<{ output: Output; reader: LineageRecord }[]> {
  const reads: { output: Output; reader: LineageRecord }[] = [];
  for (let at = 0; at < outputs.length; at += OUTPUTS_PER_CALL) {
    const answer = await lineage.readersOf({ outputs: outputs.slice(at, at + OUTPUTS_PER_CALL) });
    for (const [i, readers] of answer.readers.entries()) for (const reader of readers) reads.push({ output: outputs[at + i]!, reader });
  }
  return reads;
}

/** Whether an entry of `after` means the runs of this schedule. */
const refersToSchedule = ({ group, parameters }: NonNullable<Job['after']>['jobs'][number], other: JobOwner | undefined): boolean =>
  other !== undefined &&
  (group ?? other.quotaGroup) === other.quotaGroup &&
  Object.entries(parameters).every(([name, value]) => (other.parameters?.[name] ?? value) === value);

/** @param job resolved */
export function inputsOf(document: JsonObject, job: Job): DeclaredInput[] {
  return [
    ...(job.pipeline ? watchedInputs(document, job) : Object.values(job.tasks).flatMap((task) => changingInputs(job, task))),
    ...(job.after?.files ?? []).map((filePattern) => ({ filePattern })),
  ];
}

export const distinctOutputs = (outputs: readonly Output[]): Output[] => [
  ...new Map(outputs.map((output) => [outputKey(output), output])).values(),
];
