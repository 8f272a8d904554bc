/** Opens the tables of an SQL task's query: its input and its side inputs. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import type { QueryAnalysis } from '../../datasets/duckdb/analyze-query.ts';
import type { SourceTable } from '../../datasets/duckdb/source-tables.ts';
import { nullColumnSql } from '../../datasets/duckdb/stored-files.ts';
import { nodesIn, parseSql } from '../../datasets/duckdb/syntax-tree.ts';
import { emptyTable, hasUnknownColumns, openInputTable, type TableSource } from '../tables/open-input-table.ts';

export interface QueryTables {
  tables: SourceTable[];
  /** An empty table has no known columns, so they were taken from the query. */
  hasGuessedColumns: boolean;
}

export async function openQueryTables(
  connection: DuckDBConnection,
  sql: string,
  sources: readonly TableSource[],
  analysis: QueryAnalysis,
  directory: string,
): Promise<QueryTables> {
  const unknown = sources.filter(({ planned }) => planned && hasUnknownColumns(planned));
  const tables: SourceTable[] = [];
  for (const source of sources.filter((each) => !unknown.includes(each))) {
    const table = await openInputTable(connection, source, analysis, directory);
    if (table) tables.push(table);
  }
  for (const { name } of unknown) tables.push(emptyTable(connection, name, await guessColumns(connection, sql, analysis, tables)));
  for (const table of tables) await addQualifiedName(connection, table);
  return { tables, hasGuessedColumns: unknown.length > 0 };
}

/** For an empty table, such as a day without data: the columns that the query references, unless they would be ambiguous with another table's. */
async function guessColumns(
  connection: DuckDBConnection,
  sql: string,
  analysis: QueryAnalysis,
  others: readonly SourceTable[],
): Promise<TableColumn[]> {
  const nodes = nodesIn((await parseSql(connection, sql)).statements);
  const lowercase = (names: unknown): string[] => ((names ?? []) as string[]).map((name) => name.toLowerCase());
  const joinedOn = new Set(nodes.flatMap((node) => lowercase(node.using_columns)));
  const unqualified = new Set(nodes.map((node) => lowercase(node.column_names)).flatMap((names) => (names.length === 1 ? names : [])));
  const known = new Map(others.flatMap(({ columns }) => columns).map((column) => [column.name.toLowerCase(), column]));
  const names = [...analysis.columns].filter((name) => !known.has(name) || joinedOn.has(name) || !unqualified.has(name));
  return [...new Set([...names, 'column0'])].map((name) => {
    const type = known.get(name)?.type ?? 'VARCHAR';
    return type === 'VARCHAR' ? { name, type, also: 'DOUBLE' } : { name, type };
  });
}

/** Lets the query write `eu.sales` for the table of that name, which DuckDB reads as a table in a schema. */
async function addQualifiedName(connection: DuckDBConnection, { name, columns }: SourceTable): Promise<void> {
  const [, schema, table] = /^([^./]+)\.([^./]+)$/.exec(name) ?? [];
  if (!schema || !table) return;
  await connection.run(`create or replace temp view ${quotedName(name)} as select ${columns.map(nullColumnSql).join(', ')}`);
  await connection.run(`create schema if not exists memory.${quotedName(schema)}`);
  await connection.run(`create or replace view memory.${quotedName(schema)}.${quotedName(table)} as from temp.main.${quotedName(name)}`);
}
