/** Stores JSON in the marker table, under names that no table has. A user may lack the privileges for another table or column, and for `update`. */
import { createHash } from 'node:crypto';
import type { ExportTable } from '../export-table.ts';

export const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');

/** The value of `table_name` for a list of records. */
export const listSql = (kind: 'log' | 'witnesses' | 'keys', owner: string): string => `'feitian:${kind}:${hashOf(owner).slice(0, 32)}'`;

/** @param recordsSql a query with the columns `id` and `content` */
export async function insertRecords(table: ExportTable, tableId: string, list: string, recordsSql: string): Promise<void> {
  await table.query(
    `insert into ${table.markersSql} (table_name, scope_hash, scope, table_id, run_id, published_at_ms, row_count, digest)
     select ${list}, id, content, ${table.literal(tableId)}, '', 0, 0, '' from (${recordsSql}) records`,
  );
}

export async function readRecords<Content>({ query, markersSql }: ExportTable, list: string): Promise<Content[]> {
  return (await query(`select scope from ${markersSql} where table_name = ${list}`)).map(({ scope }) => JSON.parse(scope!));
}

/** Writes only the differences. The id of a record is the hash of its content. */
export async function saveRecords(table: ExportTable, tableId: string, list: string, records: readonly object[]): Promise<void> {
  const { query, literal, markersSql } = table;
  const missing = new Map(records.map((record) => JSON.stringify(record)).map((text) => [hashOf(text), text]));
  const stored = await query(`select scope_hash from ${markersSql} where table_name = ${list}`);
  const surplus = stored.flatMap(({ scope_hash: id }) => (missing.delete(id!) ? [] : literal(id!)));
  if (surplus.length > 0) await query(`delete from ${markersSql} where table_name = ${list} and scope_hash in (${surplus.join(', ')})`);
  for (const [id, text] of missing) await insertRecords(table, tableId, list, `select '${id}' as id, ${literal(text)} as content`);
}
