import { isDeepStrictEqual } from 'node:util';
import type { StoredRecord } from './read-records.ts';
import type { Snapshot } from './snapshot.ts';

const layoutOf = ({ partition }: StoredRecord): string[] => Object.keys(partition ?? {}).sort();

/**
 * Leaves out the partitions that a table has lost, if it was published since with other partition columns or none, as after `drop table`. Their
 * records stay for their job's calendar, but say nothing about the table.
 */
export async function presentRecords(snapshot: Snapshot, records: readonly StoredRecord[]): Promise<StoredRecord[]> {
  const latest = new Map(records.toSorted((a, b) => +a.publishedAt - +b.publishedAt).map((record) => [record.location, record]));
  const present: StoredRecord[] = [];
  for (const record of records) {
    const hasOldLayout = record.partition !== null && !isDeepStrictEqual(layoutOf(record), layoutOf(latest.get(record.location)!));
    if (!hasOldLayout || (await snapshot.outputVersion(record.output)) === record.version) present.push(record);
  }
  return present;
}
