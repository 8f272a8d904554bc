/** Finds the successful periods of a job that are stale: lineage reports changed data, or the job's schedule now has different programs. */

import { isDeepStrictEqual } from 'node:util';
import { outputKey, outputOf } from '../../activities/fuxi/schedule/match-outputs.ts';
import { onDemand } from '../../services/base/on-demand.ts';
import { type DeclaredOutput, declaredOutputs } from '../../services/fuxi/core/document/declared-data.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { CheckedRecord, Output } from '../../services/lineage/contract.ts';
import { describeReason } from '../../services/lineage/core/describe-reason.ts';
import { isStale } from '../../services/lineage/core/freshness.ts';
import { outputName } from '../../services/lineage/core/locations.ts';
import { append } from './append.ts';
import type { Finding } from './check-programs.ts';
import { pipelineFindings, recordComparer, stale, unknown } from './check-programs.ts';
import { supersededRecords } from './earlier-rows.ts';
import type { JobHistory } from './job-history.ts';
import { mergedOutputs } from './job-outputs.ts';
import { type DateRange, type Period, ranWith } from './periods.ts';
import type { Sources } from './sources.ts';

export interface JobRecords {
  byOutput: Map<string, CheckedRecord>;
  byPeriod: Map<string, CheckedRecord[]>;
  /** The user may not read some outputs of the job. */
  isPartial: boolean;
  /** Set if these are only the records of some periods. */
  readAll?(): Promise<JobRecords>;
}

/** The timeout is long because lineage lists the input files of every record that it returns. */
const LINEAGE_TIMEOUT_MS = 300_000;

/** Reads the records of all dates, because a run for any date may have replaced an output. */
export function readRecords(sources: Sources, history: JobHistory): Promise<JobRecords> {
  // One month at a time, because the size of a reply is limited.
  const months = new Set(history.runs.map(({ date }) => date.slice(0, 'yyyy-MM'.length)));
  return readRanges(
    sources,
    history,
    [...months].map((month) => ({ from: month, to: month })),
  );
}

/** Reads the records of consecutive periods. A check reads the others only if it misses an output. */
export async function readRecordsIn(sources: Sources, history: JobHistory, periods: readonly Period[]): Promise<JobRecords> {
  const days = periods.flatMap(({ period, run }) => (run ? period.slice(0, 'yyyy-MM-dd'.length) : []));
  const records = await readRanges(sources, history, days.length > 0 ? [{ from: days[0]!, to: days.at(-1)! }] : []);
  return { ...records, readAll: onDemand(() => readRecords(sources, history)).get };
}

async function readRanges({ lineage }: Sources, { name, quotaGroup, timetable }: JobHistory, ranges: DateRange[]): Promise<JobRecords> {
  const found: JobRecords = { byOutput: new Map(), byPeriod: new Map(), isPartial: false };
  for (const { from, to } of ranges) {
    const request = { job: name, quotaGroup, fromDate: from, toDate: to };
    const { records, withheld } = await lineage.recordsOfJob(request, { timeoutMs: LINEAGE_TIMEOUT_MS });
    found.isPartial ||= withheld > 0;
    for (const record of records) {
      found.byOutput.set(outputKey(record.output), record);
      append(found.byPeriod, timetable.periodOf(record.date), record);
    }
  }
  return found;
}

export async function checkPeriod(sources: Sources, history: JobHistory, records: JobRecords, period: Period): Promise<Period> {
  if (period.state !== 'done' || period.isMadeUp) return period;
  const { document } = history;
  const check = !document ? checkRecordedOutputs : document.pipeline ? checkPipeline : checkDeclaredOutputs;
  const findings = await check({ sources, history, records, period });
  const state = findings.some((finding) => finding.state === 'stale') ? 'stale' : findings.length > 0 ? 'unknown' : 'done';
  const deciding = findings.filter((finding) => finding.state === state);
  const inherited = state === 'stale' && deciding.every(({ isInherited }) => isInherited) && { isInherited: true as const };
  return { ...period, state, reasons: [...new Set(deciding.map(({ reason }) => reason))], ...inherited };
}

interface PeriodContext {
  sources: Sources;
  history: JobHistory;
  records: JobRecords;
  period: Period;
}

const dataFindings = ({ reasons }: CheckedRecord): Finding[] =>
  reasons.map((reason) => ({ ...(isStale(reason) ? stale : unknown)(describeReason(reason)), isInherited: reason.kind === 'inputStale' }));

/** Checks the outputs that lineage has recorded for the period. Used if no document declares them: for pipelines and unscheduled jobs. */
function checkRecordedOutputs({ history, records, period }: PeriodContext, sinceMs = 0): Finding[] {
  const all = (records.byPeriod.get(period.period) ?? []).filter((record) =>
    isDeepStrictEqual({ ...record.parameters }, history.parameters),
  );
  const own = all.filter(({ publishedAtMs }) => publishedAtMs >= sinceMs);
  const leftOver = all
    .filter(({ publishedAtMs, output }) => publishedAtMs < sinceMs && !isStepTable(output.location))
    .filter(({ reasons }) => !reasons.some(({ kind }) => kind === 'outputGone' || kind === 'outputChanged'))
    .map(({ output }) => unknown(`${outputName(output)} still has the data of an earlier run, since the last run did not publish it`));
  const findings = [...own.flatMap(dataFindings), ...leftOver];
  if (records.isPartial) return [...findings, unknown('you may not read all outputs of the job')];
  return own.length > 0 ? findings : [...findings, unknown('it has published nothing, or other runs have replaced its outputs')];
}

async function checkPipeline(context: PeriodContext): Promise<Finding[]> {
  const { sources, history, records, period } = context;
  const findings = await pipelineFindings(sources, history.document!, period.run!, records.byPeriod.get(period.period) ?? []);
  // An earlier run may have taken another branch. No repair would renew what only that one has published.
  return [...checkRecordedOutputs(context, period.run!.startedAtMs), ...findings];
}

/** Compares each output that the schedule's document has for this period with its record. */
async function checkDeclaredOutputs({ sources, history, records, period }: PeriodContext): Promise<Finding[]> {
  const job = await sources.jobAt(history.document!, period.run!.date);
  // Only lineage knows the copies of a mirror. Those of its last run stand for them all.
  const copiesOf = (task: string): DeclaredOutput[] => {
    const own = [...records.byOutput.values()].filter((record) => record.task === task);
    const lastMs = own.reduce((max, { publishedAtMs }) => Math.max(max, publishedAtMs), 0);
    return own.filter(({ publishedAtMs }) => publishedAtMs === lastMs).map(({ output }) => ({ task, table: output.location }));
  };
  const outputs = declaredOutputs(job).flatMap((output) => {
    const copies = job.tasks[output.task]!.program.kind === 'mirror' ? copiesOf(output.task) : [];
    return copies.length > 0 ? copies : [output];
  });
  if (outputs.length === 0) return [unknown('it publishes nothing, so it has no lineage')];
  const findings: Finding[] = [];
  const own: Finding[] = [];
  const compare = recordComparer(sources, job);
  const merged = mergedOutputs(history.document!, job).map(outputKey);
  // The catalogue may spell the values of a partition in another way than the document.
  const partitionLoadedBy = (task: string, { location }: Output): CheckedRecord | undefined =>
    records.byPeriod
      .get(period.period)
      ?.find((record) => record.runId === period.run!.runId && record.task === task && record.output.location === location);
  for (const declared of outputs) {
    const output = outputOf(declared);
    const [name, record] = [outputName(output), records.byOutput.get(outputKey(output)) ?? partitionLoadedBy(declared.task, output)];
    if (!record && records.readAll) return checkDeclaredOutputs({ sources, history, records: await records.readAll(), period });
    const madeFor = record && history.timetable.periodOf(record.date);
    if (!record && records.isPartial) findings.push(unknown(`you may not read the lineage of ${name}`));
    else if (!record && records.byPeriod.has(period.period) && !output.location.startsWith('file:'))
      findings.push(stale(`it has not published ${name}`));
    else if (!record) findings.push(unknown(`${name} has no lineage from this job`));
    else if (madeFor !== period.period && merged.includes(outputKey(output)))
      findings.push(
        madeFor! > period.period
          ? unknown(`later periods have merged into ${name}, and lineage no longer knows whether its input has changed`)
          : stale(`${madeFor} has merged into ${name} after it, which may have put older rows back`),
      );
    else if (madeFor! > period.period) {
      // A later output that builds on this one still has its data, but only the later period has a record.
      if (record.isFedBack || record.ownInputs?.some((each) => outputKey(each) === outputKey(record.output)))
        findings.push(unknown(`later periods have built ${name} on its result, and lineage no longer knows whether its input has changed`));
    } else if (madeFor !== period.period) findings.push(stale(`${name} has the data of ${madeFor}`));
    else own.push(...(await compare(record, declared.task)), ...dataFindings(record));
  }
  for (const { output, parameters, reasons } of supersededRecords(history, job, records.byPeriod.get(period.period) ?? []))
    if (!reasons.some(({ kind }) => kind === 'outputGone' || kind === 'outputChanged'))
      findings.push(stale(`${output.location} still has its rows from when ${ranWith(parameters)}`));
  return [...findings, ...own];
}
