/** The marker table has one marker for each table and scope, which release 0.3 reads and writes too. Callers hold the table's export lock. */
import type { Marker } from '../core/export-marker.ts';
import type { ExportTable } from '../export-table.ts';
import { hashOf } from './records.ts';

export const markerColumnsSql = (tableIdType: string): string =>
  `table_name varchar(64) not null, scope_hash char(64) not null, scope text not null, table_id ${tableIdType} not null, run_id text not null,
   published_at_ms bigint not null, row_count bigint not null, digest text not null, primary key (table_name, scope_hash)`;

export interface FoundMarkers {
  marker: Marker | undefined;
  /** The markers of all scopes since the given time. */
  recent: Marker[];
  /** Selects the table's markers whose rows are gone. */
  staleSql: string;
  isRecreated: boolean;
}

export async function findMarkers(
  table: ExportTable,
  { id, isEmpty }: { id: string; isEmpty: boolean },
  scope: string,
  sinceMs: number,
): Promise<FoundMarkers> {
  const isOfOtherTable = table.kind === 'postgres' ? `table_id <> ${table.literal(id)}` : 'false';
  const staleSql = `(${isEmpty ? 'row_count > 0' : 'false'} or ${isOfOtherTable})`;
  return {
    marker: await findMarker(table, scope, staleSql),
    recent: await readMarkers(table, `not ${staleSql} and published_at_ms >= ${sinceMs}`),
    isRecreated: (await readMarkers(table, `${isOfOtherTable} limit 1`)).length > 0,
    staleSql,
  };
}

export const findMarker = async (table: ExportTable, scope: string, staleSql: string): Promise<Marker | undefined> =>
  (await readMarkers(table, `not ${staleSql} and scope_hash = '${hashOf(scope)}'`))[0];

async function readMarkers({ name, query, literal, markersSql }: ExportTable, condition: string): Promise<Marker[]> {
  const rows = await query(
    `select run_id, published_at_ms, row_count, digest from ${markersSql} where table_name = ${literal(name)} and ${condition}`,
  );
  return rows.map((row) => ({ runId: row.run_id!, atMs: Number(row.published_at_ms), rows: Number(row.row_count), digest: row.digest! }));
}

/** Also deletes the table's markers that `staleSql` selects. */
export async function saveMarker(table: ExportTable, tableId: string, scope: string, marker: Marker, staleSql: string): Promise<void> {
  const { query, literal, markersSql } = table;
  const hash = hashOf(scope);
  const values = [table.name, hash, scope, tableId, marker.runId, marker.atMs, marker.rows, marker.digest];
  await query(`delete from ${markersSql} where table_name = ${literal(table.name)} and (scope_hash = '${hash}' or ${staleSql})`);
  await query(
    `insert into ${markersSql} (table_name, scope_hash, scope, table_id, run_id, published_at_ms, row_count, digest)
     values (${values.map((value) => literal(String(value))).join(', ')})`,
  );
}

export async function checkMarkerPrivileges({ query, markersSql, hasMarkers }: ExportTable): Promise<void> {
  if (!(await hasMarkers())) return;
  await query(`explain delete from ${markersSql} where false`);
  await query(`explain insert into ${markersSql} select * from ${markersSql} where false`);
}
