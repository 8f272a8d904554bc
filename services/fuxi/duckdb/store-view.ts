/** Decides whether a view of a private database can be a view of the cluster. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import { duckDbMessage, withoutSql } from '../../datasets/duckdb/database.ts';
import type { RelationColumn } from '../duckdb-contract.ts';
import type { RelationWriter, ViewNames } from '../engine-contract.ts';
import { columnsOf } from './list-database.ts';
import { isMisfit, select } from './sql-steps.ts';

export interface ViewChecker extends Pick<ViewNames, 'nameOf'> {
  /** To a DuckDB that lacks the program's macros and types, as the cluster's does. */
  connection: DuckDBConnection;
  writer: RelationWriter;
  builtIn: ReadonlySet<string>;
  columnsOf(name: string): Promise<RelationColumn[]>;
  hasCollation(name: string): Promise<boolean>;
}

/** Without those that a macro of the program hides. */
export async function builtInFunctions(connection: DuckDBConnection): Promise<Set<string>> {
  const query = 'select lower(function_name) as name from duckdb_functions() group by name having bool_and(internal)';
  const functions = await select<{ name: string }>(connection, query);
  return new Set(functions.map(({ name }) => name));
}

/** @returns `whyNot` completes the sentence "It can't be a view, because …" */
export async function storableView(
  checker: ViewChecker,
  statement: string,
  columns: readonly RelationColumn[],
): Promise<{ query: string; reads: string[] } | { whyNot: string }> {
  const { connection, writer, nameOf, builtIn } = checker;
  const view = await writer.readViewQuery(connection, statement, { nameOf, isBuiltIn: (name) => builtIn.has(name.toLowerCase()) });
  if ('whyNot' in view) return view;
  try {
    for (const [identifier, name] of Object.entries(view.tables)) {
      if (await checker.hasCollation(name)) return { whyNot: `${name} has a column with a collation, which the cluster does not keep` };
      const nulls = (await checker.columnsOf(name)).map((column) => `cast(null as ${column.type}) as ${quotedName(column.name)}`);
      await connection.run(`create or replace temp view ${quotedName(identifier)} as select ${nulls.join(', ')}`);
    }
    const bound = await columnsOf(connection, `(${view.resolved}\n)`);
    const isSame =
      bound.length === columns.length && bound.every(({ name, type }, i) => name === columns[i]!.name && type === columns[i]!.type);
    if (!isSame) return { whyNot: "the cluster's SQL would give it other columns" };
  } catch (error) {
    if (!isMisfit(error)) throw error;
    return { whyNot: `the cluster's SQL can't run it: ${withoutSql(duckDbMessage(error)).split('\n', 1)[0]}` };
  }
  return { query: view.query, reads: [...new Set(Object.values(view.tables))] };
}
