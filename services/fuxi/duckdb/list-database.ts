/** Lists what a program has left in its private database. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { DATABASE_NAME, type RelationColumn, type TableLocation } from '../duckdb-contract.ts';
import { inAnyOrder, nameSql, select } from './sql-steps.ts';

export interface LeftRelation extends TableLocation {
  isView: boolean;
  /** The first creates it, and the others its indexes. */
  statements: string[];
  comment: string | null;
  columnComments: Map<string, string>;
}

const OF_FILE = `database_name = ${quoted(DATABASE_NAME)}`;
const keyOf = ({ schema, table }: TableLocation): string => JSON.stringify([schema, table]);

export async function listRelations(connection: DuckDBConnection): Promise<LeftRelation[]> {
  const rows = await select<TableLocation & { isView: boolean; sql: string; comment: string | null }>(
    connection,
    `select schema_name as schema, table_name as "table", false as "isView", sql, comment from duckdb_tables() where ${OF_FILE}
      union all select schema_name, view_name, true, sql, comment from duckdb_views() where ${OF_FILE} and not internal order by 1, 2`,
  );
  const relations = new Map<string, LeftRelation>();
  for (const { sql, ...row } of rows) relations.set(keyOf(row), { ...row, statements: [sql], columnComments: new Map() });
  const indexes = `select schema_name as schema, table_name as "table", sql from duckdb_indexes() where ${OF_FILE} order by index_name`;
  for (const index of await select<TableLocation & { sql: string }>(connection, indexes))
    relations.get(keyOf(index))?.statements.push(index.sql);
  const comments = `select schema_name as schema, table_name as "table", column_name as name, comment from duckdb_columns()
    where ${OF_FILE} and comment is not null`;
  for (const column of await select<TableLocation & { name: string; comment: string }>(connection, comments))
    relations.get(keyOf(column))?.columnComments.set(column.name, column.comment);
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

/** The statements that create its types, sequences and macros. DuckDB prints these whole only in an export. */
export async function readSetup(
  connection: DuckDBConnection,
  relations: readonly LeftRelation[],
  directory: string,
): Promise<string | undefined> {
  const [any] = await select(
    connection,
    `select 1 from duckdb_types() where ${OF_FILE} and not internal
      union all select 1 from duckdb_sequences() where ${OF_FILE}
      union all select 1 from duckdb_functions() where ${OF_FILE} limit 1`,
  );
  if (!any) return undefined;
  await connection.run(`attach ':memory:' as setup; copy from database ${DATABASE_NAME} to setup (schema)`);
  const left = await inAnyOrder(relations, (each) => connection.run(`drop ${each.isView ? 'view' : 'table'} ${nameSql(each, 'setup')}`));
  for (const error of left.values()) throw error;
  await connection.run(`export database setup to ${quoted(join(directory, 'setup'))}; detach setup`);
  return readFile(join(directory, 'setup/schema.sql'), 'utf8');
}
