/** The RPC method `recordsOfJob`: the records of a job's outputs in a range of dates, each with its freshness. */
import { and, eq, sql } from 'drizzle-orm';
import { isStepTable } from '../../fuxi/inputs-contract.ts';
import { checkRecords } from '../check-records.ts';
import { checkedRecord, type LineageContext } from '../context.ts';
import type { CheckedRecord } from '../contract.ts';
import { readRecords, type StoredRecord } from '../read-records.ts';
import { records } from '../tables.ts';

interface Request {
  job: string;
  quotaGroup?: string | undefined;
  fromDate?: string | undefined;
  toDate?: string | undefined;
}

export async function recordsOfJob(
  context: LineageContext,
  { job, quotaGroup, fromDate = '', toDate = '' }: Request,
): Promise<{ records: CheckedRecord[]; withheld: number }> {
  const found = await readRecords(
    context.snapshot.db,
    and(
      eq(records.job, job),
      quotaGroup === undefined ? undefined : eq(records.quotaGroup, quotaGroup),
      sql`${records.date} collate "C" >= ${fromDate} and left(${records.date}, ${toDate.length}::int) collate "C" <= ${toDate}`,
    ),
  );
  const all = withoutDroppedSteps(found);
  const visible = all.filter(({ location }) => context.mayRead(location));
  const checked = await checkRecords(context.snapshot, visible);
  return { records: visible.map(({ id }) => checkedRecord(context, checked.get(id)!)), withheld: all.length - visible.length };
}

/** The runs of a pipeline for one period share a directory. A step that the latest run did not take must not keep the period stale. */
function withoutDroppedSteps(found: readonly StoredRecord[]): StoredRecord[] {
  const directoryOf = ({ location }: StoredRecord): string => location.slice(0, location.lastIndexOf('/'));
  const byTime = found.toSorted((a, b) => a.publishedAt.getTime() - b.publishedAt.getTime());
  const latestRuns = new Map(byTime.map((record) => [directoryOf(record), record.parentRunId]));
  return found.filter((record) => !isStepTable(record.location) || record.parentRunId === latestRuns.get(directoryOf(record)));
}
