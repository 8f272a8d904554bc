/** Opens the tables of an SQL task's query: its input and its side inputs. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { QueryAnalysis } from '../../datasets/duckdb/analyze-query.ts';
import type { TypedTable } from '../../datasets/duckdb/needed-types.ts';
import type { SourceTable } from '../../datasets/duckdb/source-tables.ts';
import { nullColumnSql } from '../../datasets/duckdb/stored-files.ts';
import { hasUnknownColumns, openInputTable, type TableSource } from '../functions/open-input-table.ts';

export interface QueryTables {
  tables: SourceTable[];
  /** The inputs without rows, for `bindQuery`. */
  empty: TypedTable[];
}

export async function openQueryTables(
  connection: DuckDBConnection,
  sources: readonly TableSource[],
  analysis: QueryAnalysis,
  directory: string,
): Promise<QueryTables> {
  const { tables, empty }: QueryTables = { tables: [], empty: [] };
  for (const source of sources) {
    const { name, planned } = source;
    const isEmpty = planned && (planned.plan.table?.isEmpty || hasUnknownColumns(planned));
    const table = isEmpty ? undefined : await openInputTable(connection, source, analysis, directory);
    if (isEmpty) empty.push({ name, columns: planned.plan.table!.columns });
    else if (table) tables.push(table);
  }
  for (const table of [...tables, ...empty]) await addQualifiedName(connection, table);
  return { tables, empty };
}

export const isQualifiedName = (name: string): boolean => /^[^./]+\.[^./]+$/.test(name);

/** Lets the query write `eu.sales` for the table of that name, which DuckDB reads as a table in a schema. */
async function addQualifiedName(connection: DuckDBConnection, { name, columns }: TypedTable): Promise<void> {
  if (!isQualifiedName(name)) return;
  const [schema, table] = name.split('.') as [string, string];
  await connection.run(`create or replace temp view ${quotedName(name)} as select ${columns.map(nullColumnSql).join(', ') || 'null'}`);
  await connection.run(`create schema if not exists memory.${quotedName(schema)}`);
  await connection.run(`create or replace view memory.${quotedName(schema)}.${quotedName(table)} as from temp.main.${quotedName(name)}`);
}
