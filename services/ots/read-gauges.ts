import { sql } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import type { Sample } from '../base/metrics.ts';
import type { Usage } from './core/describe.ts';
import { expiryIndex } from './core/table.ts';
import { attribute } from './core/value.ts';
import { listTables, sumUsage } from './store/catalogue.ts';
import { findExpired } from './store/expire.ts';
import { listOpenTasks } from './store/tasks.ts';
import { tasks } from './tables.ts';

/** The OTS gauges (metrics.ts) that are read from Postgres: items, bytes, indexes that are backfilling, overdue expiry, unfinished tasks. */
export const TABLE_GAUGES = ['contents', 'bytes', 'unfilled', 'expiredAt', 'openTasks'] as const;
export type TableGauges = Record<(typeof TABLE_GAUGES)[number], Sample[]>;

/** Reads these gauges with three SQL statements, and one more for each table with a TTL. */
export async function readTableGauges(db: Queryable, nowMs: number): Promise<TableGauges> {
  const tables = await listTables(db);
  const usageOf = await sumUsage(db, sql`table_id`, sql`index_id = 0`);
  const used = (what: keyof Usage): Sample[] =>
    tables.map(({ id, name }) => ({ labels: { table: name }, value: usageOf.get(id)?.[what] ?? 0 }));
  const expiredAt: Sample[] = [];
  for (const table of tables) {
    // Nothing expires while a table is being filled.
    const [oldest] = table.isCreating ? [] : await findExpired(db, table, nowMs, 1);
    if (oldest)
      expiredAt.push({ labels: { table: table.name }, value: Number(attribute(oldest.item, expiryIndex(table)!.sort[0]!.name)!.N) });
  }
  const open = await listOpenTasks(db);
  return {
    contents: used('items'),
    bytes: used('bytes'),
    unfilled: tables.flatMap(({ name: table, indexes }) =>
      indexes.map(({ name, isFilled }) => ({ labels: { table, index: name }, value: Number(!isFilled) })),
    ),
    expiredAt,
    openTasks: tasks.kind.enumValues.map((kind) => ({ labels: { kind }, value: open.filter((task) => task.kind === kind).length })),
  };
}
