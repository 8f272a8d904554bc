/** Fits a query and its tables to each other before any row is fetched. The SQL service, a job's task and the planner of stages all do this. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { QueryText, SqlView, TableColumn } from '../contract.ts';
import { emptyTableViews } from './empty-tables.ts';
import { asTypedTables, chooseColumnTypes, type QueryMismatch, type TypedTable } from './needed-types.ts';
import { rewriteTimeOrders } from './order-as-times.ts';
import { rewriteNumericSorts } from './sort-as-numbers.ts';

export interface BoundQuery extends Required<QueryText> {
  mismatch?: QueryMismatch;
}

interface BindOptions {
  tables: readonly TypedTable[];
  empty: readonly TypedTable[];
  /** Those of the files that DuckDB reads itself. */
  otherColumns?: readonly TableColumn[];
  feedsTask?: boolean;
  explains?: boolean;
}

/**
 * Sets the types of the tables' columns in place. The `empty` tables become views. `feedsTask`: the rows go to a shuffle.
 * `explains: false` is for a caller that does not show errors, so the query is tried only if a type depends on that.
 */
export async function bindQuery(
  connection: DuckDBConnection,
  query: QueryText,
  { tables, empty, otherColumns = [], feedsTask = false, explains = true }: BindOptions,
): Promise<BoundQuery> {
  const hasFinalTypes =
    empty.length === 0 &&
    otherColumns.length === 0 &&
    tables.every(({ columns }) =>
      columns.every(({ also, alsoWritten, dates, nestedDates, times }) => !(also || alsoWritten || dates || nestedDates || times)),
    );
  if (hasFinalTypes && !explains) return { sql: query.sql, views: [...(query.views ?? [])] };
  const views = [...(await emptyTableViews(connection, query, tables, empty)), ...(query.views ?? [])];
  const mismatch = await chooseColumnTypes(connection, query.sql, [...tables, ...asTypedTables(views)], { feedsTask });
  if (mismatch) return { sql: query.sql, views, mismatch };
  const written = [...views.map((view) => view.query), query.sql];
  const allTables = otherColumns.length === 0 ? tables : [...tables, { columns: otherColumns }];
  const texts: string[] = [];
  for (const text of written) {
    const { sql, problem } = await rewriteTimeOrders(connection, await rewriteNumericSorts(connection, text, tables), allTables, written);
    if (problem) return { sql: query.sql, views, mismatch: { problem, reasons: [] } };
    texts.push(sql);
  }
  return { sql: texts.at(-1)!, views: views.map((view, i) => ({ ...view, query: texts[i]! })) };
}

/** Call this after the tables are filled, because DuckDB refuses a view whose tables have changed. */
export async function createViews(connection: DuckDBConnection, views: readonly SqlView[]): Promise<void> {
  for (const { name, query } of views) await connection.run(`create or replace temp view ${quotedName(name)} as ${query}`);
}
