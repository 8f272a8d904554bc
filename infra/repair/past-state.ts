/** A past period that was made from the present state of a database or table is *history*: no run can make it again. */
import type { CheckedRecord, Reason } from '../../services/lineage/contract.ts';
import { belongsTo } from '../../services/lineage/core/locations.ts';
import { hasData, type Period } from './periods.ts';
import type { PeriodNode } from './plan-repair.ts';
import type { PresentRead } from './present-reads.ts';

const CHANGES: readonly Reason['kind'][] = ['inputNew', 'inputChanged', 'inputGone'];

const describe = ({ kind, name }: PresentRead): string => `the ${kind} ${name}`;
const historyRisk = (read: PresentRead): string =>
  `it was made from ${describe(read)} as it was then, so another run replaces that history with today's data`;

/** Says why a past period can't be made again, if so. */
export function pastStateRisk(period: Period, reads: readonly PresentRead[], records: readonly CheckedRecord[]): string | undefined {
  if (!hasData(period) && records.length === 0) {
    const read = reads.find(({ isSnapshot }) => isSnapshot);
    return read && `it reads ${describe(read)} without regard to the day, so a run stores today's data under a past date`;
  }
  const changes = records.flatMap(({ reasons }) => reasons).filter(({ kind }) => CHANGES.includes(kind));
  // Beside an input that is read by day, a partitioned table is taken to be joined by day.
  const concerns = ({ name, isSnapshot }: PresentRead, subject = name): boolean =>
    isSnapshot ? belongsTo([{ location: name }])(subject) : subject === name;
  const read = reads.find(
    (each) => each.kind === 'database' || records.length === 0 || changes.some(({ subject }) => concerns(each, subject)),
  );
  return read && historyRisk(read);
}

/** The same for a table that is still as the period has read it, but that these runs are about to change, or may. */
export function plannedStateRisk({ job, presentReads = [] }: PeriodNode, runs: readonly PeriodNode[]): string | undefined {
  const keys = runs.flatMap(({ outputs, stepOutputs = [] }) => [...outputs, ...stepOutputs]);
  const read = presentReads.find(({ name, isSnapshot }) => keys.some((key) => key === name || (isSnapshot && key.startsWith(`${name}\0`))));
  if (read) return historyRisk(read);
  const [table] = presentReads;
  const unknown = runs.find((run) => run.isPipeline && !run.stepOutputs && run.job !== job);
  if (!table || !unknown) return undefined;
  return `it was made from ${describe(table)} as it was then, and only a run of the present ${unknown.job} shows whether that changes it; repeat this command afterwards`;
}

/** For the first run of a past period, which has no history to lose. */
export const presentStateCaveat = (job: string, [read]: readonly PresentRead[]): string | undefined =>
  read && `past periods of ${job} are made from ${describe(read)} as it is today`;

/** For another run of a past period. A database does not tell a correction from a later change. */
export function rereadCaveat(job: string, reads: readonly PresentRead[]): string | undefined {
  const read = reads.find(({ isByDay }) => isByDay);
  return read && `past periods of ${job} are read again from ${describe(read)}, where their rows may have changed since`;
}
