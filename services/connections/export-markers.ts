/** The marker table has one row for each table and scope. Its callers hold the table's export lock. */
import { digestOf } from '../base/digest.ts';
import type { Marker } from './core/export-marker.ts';
import type { ExportTable } from './export-table.ts';

export const markerColumnsSql = (tableIdType: string): string =>
  `table_name varchar(64) not null, scope_hash char(64) not null, scope text not null, table_id ${tableIdType} not null, run_id text not null,
   published_at_ms bigint not null, row_count bigint not null, digest text not null, primary key (table_name, scope_hash)`;

interface FoundMarker {
  marker: Marker | undefined;
  /** Selects the table's markers whose rows are gone. */
  staleSql: string;
  hasLostRows: boolean;
  /** The table's definition is newer than the marker. */
  isAltered: boolean;
}

/** @param tableId undefined if the table is missing */
export async function findMarker(table: ExportTable, tableId: string | undefined, scope: string): Promise<FoundMarker> {
  const { query, literal } = table;
  const markers = `${table.markersSql} where table_name = ${literal(table.name)}`;
  if (tableId === undefined) return { marker: undefined, staleSql: 'true', hasLostRows: true, isAltered: false };
  const isEmpty = (await query(`select 1 from ${table.sql} limit 1`)).length === 0;
  const hasOtherId = `table_id <> ${literal(tableId)}`;
  const staleSql = `(${isEmpty ? 'row_count > 0' : 'false'} or ${table.kind === 'postgres' ? hasOtherId : 'false'})`;
  const lost = await query(`select 1 from ${markers} and ${staleSql} and row_count > 0 limit 1`);
  const [row] = await query(
    `select run_id, published_at_ms, row_count, digest, case when ${hasOtherId} then 1 end as is_altered
     from ${markers} and scope_hash = '${await hashOf(scope)}' and not ${staleSql}`,
  );
  const marker = row && { runId: row.run_id!, atMs: Number(row.published_at_ms), rows: Number(row.row_count), digest: row.digest! };
  return { marker, staleSql, hasLostRows: lost.length > 0, isAltered: Boolean(row?.is_altered) };
}

/** Also deletes the table's markers that `staleSql` selects. */
export async function saveMarker(table: ExportTable, tableId: string, scope: string, marker: Marker, staleSql: string): Promise<void> {
  const { query, literal, markersSql } = table;
  const hash = await hashOf(scope);
  const values = [table.name, hash, scope, tableId, marker.runId, marker.atMs, marker.rows, marker.digest];
  await query(`delete from ${markersSql} where table_name = ${literal(table.name)} and (scope_hash = '${hash}' or ${staleSql})`);
  await query(
    `insert into ${markersSql} (table_name, scope_hash, scope, table_id, run_id, published_at_ms, row_count, digest)
     values (${values.map((value) => literal(String(value))).join(', ')})`,
  );
}

const hashOf = (scope: string): Promise<string> => digestOf([Buffer.from(scope)]);
