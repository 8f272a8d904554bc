/** A past period that was made from the present state of its input (present-reads.ts) is *history*: once that has changed, no run can make it again. */
import { allCopiesIn, schemaOfTable } from '../../fuxi/mirror-contract.ts';
import type { CheckedRecord, Reason } from '../../lineage/contract.ts';
import { belongsTo } from '../../lineage/core/locations.ts';
import { hasData, type Period } from './periods.ts';
import type { PeriodNode } from './plan-repair.ts';
import type { PresentRead } from './present-reads.ts';

const CHANGES: readonly Reason['kind'][] = ['inputNew', 'inputChanged', 'inputGone'];

const describe = ({ kind, name, isLive }: PresentRead): string => `the ${kind} ${name}${isLive ? ', which follows a database,' : ''}`;

/** Beside an input that is read by day, a partitioned table is taken to be joined by day. A changed partition is then a correction. */
const countsWhole = ({ isSnapshot, isLive }: PresentRead): boolean => isSnapshot || isLive === true;

const historyRisk = (read: PresentRead): string =>
  `it was made from ${describe(read)} as it was then, so another run replaces that history with today's data`;

/** Says why a past period can't be made again, if so. */
export function pastStateRisk(period: Period, reads: readonly PresentRead[], records: readonly CheckedRecord[]): string | undefined {
  if (!hasData(period) && records.length === 0) {
    const read = reads.find(({ isSnapshot, isByDay }) => isSnapshot && !isByDay);
    return read && `it reads ${describe(read)} without regard to the day, so a run stores today's data under a past date`;
  }
  const changed = records.flatMap(({ reasons }) => reasons).filter(({ kind }) => CHANGES.includes(kind));
  const concerns = (read: PresentRead, subject = read.name): boolean =>
    countsWhole(read) ? belongsTo([{ location: read.name }])(subject) : subject === read.name;
  const read = reads.find(
    (each) => each.kind === 'database' || records.length === 0 || changed.some(({ subject }) => concerns(each, subject)),
  );
  return read && historyRisk(read);
}

/** Whether a write to the output with this key changes what is read. */
const changes = (key: string, read: PresentRead): boolean =>
  key === read.name ||
  (countsWhole(read) && key.startsWith(`${read.name}\0`)) ||
  (read.kind === 'table' && key === allCopiesIn(schemaOfTable(read.name)));

/** The same for a table that is still as the period has read it, but that these runs are about to change, or may. */
export function plannedStateRisk(
  { job, presentReads = [] }: Pick<PeriodNode, 'job' | 'presentReads'>,
  runs: readonly PeriodNode[],
): string | undefined {
  const keys = runs.flatMap(({ outputs, stepOutputs = [] }) => [...outputs, ...stepOutputs]);
  const read = presentReads.find((each) => keys.some((key) => changes(key, each)));
  if (read) return historyRisk(read);
  const [table] = presentReads;
  const unknown = runs.find((run) => run.isPipeline && !run.stepOutputs && run.job !== job);
  if (!table || !unknown) return undefined;
  return `it was made from ${describe(table)} as it was then, and only a run of the present ${unknown.job} shows whether that changes it; repeat this command afterwards`;
}

/** For the first run of a past period, which has no history to lose. */
export const presentStateCaveat = (job: string, [read]: readonly PresentRead[]): string | undefined =>
  read && `past periods of ${job} are made from ${describe(read)} as it is today`;
