/** The RPC methods `tablePublishers` and `tableStates`, which sum up the records of SQL tables for a catalogue. */

import { sql } from 'drizzle-orm';
import { rows } from '../../base/database.ts';
import { checkRecords } from '../check-records.ts';
import { checkedRecord, type LineageContext } from '../context.ts';
import { type CheckedRecord, FRESHNESS, type TablePublisher } from '../contract.ts';
import { isPath } from '../core/locations.ts';
import { presentRecords } from '../present-records.ts';
import { isAnyOf, readRecords } from '../read-records.ts';
import { records } from '../tables.ts';

export async function tablePublishers(
  { snapshot, mayRead }: LineageContext,
  { table }: { table?: string | undefined },
): Promise<{ publishers: TablePublisher[] }> {
  const found = await rows<TablePublisher>(
    snapshot.db,
    sql`select distinct on (location) location as "table", job, quota_group as "quotaGroup", description from lineage.records
      where ${table === undefined ? sql`not location ^@ '/'` : sql`location = ${table}`} order by location, published_at desc`,
  );
  return { publishers: found.filter((each) => !isPath(each.table) && mayRead(each.table)) };
}

export async function tableStates(context: LineageContext, { tables }: { tables: string[] }): Promise<{ records: CheckedRecord[] }> {
  const all = await readRecords(context.snapshot.db, isAnyOf(records.location, tables.filter(context.mayRead)));
  const found = await presentRecords(context.snapshot, all);
  const checked = await checkRecords(context.snapshot, found);
  const worst = new Map<string, CheckedRecord>();
  for (const { id, location } of found) {
    const record = checkedRecord(context, checked.get(id)!);
    if (FRESHNESS.indexOf(record.freshness) >= FRESHNESS.indexOf(worst.get(location)?.freshness ?? 'fresh')) worst.set(location, record);
  }
  return { records: [...worst.values()] };
}
