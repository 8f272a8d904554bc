/** Reads lineage records, with their inputs, from Postgres. */
import { type SQL, sql } from 'drizzle-orm';
import type { PgColumn } from 'drizzle-orm/pg-core';
import type { Queryable } from '../base/database.ts';
import { upgradeLineagePrograms } from '../fuxi/record-contract.ts';
import type { Output } from './contract.ts';
import { locationsAbove, prefixBelow } from './core/locations.ts';
import { inputs, records } from './tables.ts';

export type StoredInput = typeof inputs.$inferSelect;
export type StoredRecord = typeof records.$inferSelect & { output: Output; inputs: StoredInput[] };

/** Unlike `inArray`, this takes any number of values. */
export const isAnyOf = (column: PgColumn, values: readonly string[]): SQL =>
  sql`${column} = any(array(select jsonb_array_elements_text(${JSON.stringify(values)}::jsonb)))`;

/** The column has this location, or one above or below it. */
export const overlaps = (column: PgColumn, location: string): SQL =>
  sql`(${isAnyOf(column, locationsAbove(location))} or ${column} ^@ ${prefixBelow(location)})`;

/** Ordered by date, and then by time of publication. */
export async function readRecords(db: Queryable, condition: SQL | undefined): Promise<StoredRecord[]> {
  const found = await db.select().from(records).where(condition).orderBy(records.date, records.publishedAt, records.location, records.id);
  if (found.length === 0) return [];
  const byId = new Map<string, StoredRecord>();
  for (const row of found) {
    const output = { location: row.location, ...(row.partition && { partition: row.partition }) };
    byId.set(row.id, { ...row, programs: upgradeLineagePrograms(row.programs), output, inputs: [] });
  }
  const isOfThese = isAnyOf(inputs.record, [...byId.keys()]);
  for (const input of await db.select().from(inputs).where(isOfThese).orderBy(inputs.position)) byId.get(input.record)!.inputs.push(input);
  return [...byId.values()];
}
