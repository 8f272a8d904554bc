/** Lists what a program has left in its private database. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { RelationColumn, TableLocation } from '../duckdb-contract.ts';
import { select } from './sql-steps.ts';

export interface LeftColumn {
  comment: string | null;
  isRequired: boolean;
  hasDefault: boolean;
}

export interface LeftRelation extends TableLocation {
  isView: boolean;
  /** As DuckDB prints them. The first creates it, and the others its indexes. */
  statements: string[];
  comment: string | null;
  /** Only those with a comment, `not null` or a default. */
  columns: Map<string, LeftColumn>;
}

export const IN_FILES = "database_name not in ('memory', 'system', 'temp')";
const LOCATION = 'database_name as database, schema_name as schema';
const keyOf = ({ database, schema, table }: TableLocation): string => JSON.stringify([database, schema, table]);

/** Lists the attached files. */
export async function listRelations(connection: DuckDBConnection): Promise<LeftRelation[]> {
  const rows = await select<TableLocation & { isView: boolean; sql: string; comment: string | null }>(
    connection,
    `select ${LOCATION}, table_name as "table", false as "isView", sql, comment from duckdb_tables() where ${IN_FILES}
      union all select ${LOCATION}, view_name, true, sql, comment from duckdb_views() where ${IN_FILES} and not internal order by 2, 3, 1`,
  );
  const relations = new Map<string, LeftRelation>();
  for (const { sql, ...row } of rows) relations.set(keyOf(row), { ...row, statements: [sql], columns: new Map() });
  const indexes = `select ${LOCATION}, table_name as "table", sql from duckdb_indexes() where ${IN_FILES} order by index_name`;
  for (const index of await select<TableLocation & { sql: string }>(connection, indexes))
    relations.get(keyOf(index))?.statements.push(index.sql);
  const columns = await select<TableLocation & LeftColumn & { name: string }>(
    connection,
    `select ${LOCATION}, table_name as "table", column_name as name, comment, not is_nullable as "isRequired", column_default is not null as "hasDefault"
      from duckdb_columns() where ${IN_FILES} and (comment is not null or "isRequired" or "hasDefault")`,
  );
  for (const { name, comment, isRequired, hasDefault, ...location } of columns)
    relations.get(keyOf(location))?.columns.set(name, { comment, isRequired, hasDefault });
  return [...relations.values()];
}

/** Errors: DuckDB's, for a view that can't be read here. */
export const columnsOf = (connection: DuckDBConnection, rows: string): Promise<RelationColumn[]> =>
  select(connection, `select column_name as name, column_type as type from (describe from ${rows})`);

/** Whether a column has a collation, also inside a list or a struct. DuckDB shows the latter only in a plan. */
export async function hasCollation(connection: DuckDBConnection, rows: string): Promise<boolean> {
  // The plan of a view would also have the collations that it uses only inside.
  await connection.run(`create or replace temp table collations as from ${rows} limit 0`);
  const [found] = await select<{ plan: string }>(connection, "select json_serialize_plan('from temp.main.collations') as plan");
  return /"collation":"[^"]/.test(found!.plan);
}

/** A query for the rows as the cluster compares them. With `collate nocase`, a table in which only capitals have changed would count as unchanged. */
export function withoutCollations(rows: string, columns: readonly RelationColumn[]): string {
  const values = columns.map(({ name, type }) => {
    const column = quotedName(name);
    // DuckDB keeps the collation through a cast, and in `except` also through `collate "binary"`.
    return type === 'VARCHAR' ? `decode(encode(${column})) as ${column}` : column;
  });
  return `select ${values.join(', ')} from ${rows}`;
}
