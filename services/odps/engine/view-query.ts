/** Finds out whether the query of a view in another DuckDB can be stored as a view here, and gives its tables their names in the catalogue. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { hasCode } from '../../base/errors.ts';
import { nodesIn, quotedName } from '../../datasets/client.ts';
import type { ViewNames, ViewQuery } from '../../fuxi/engine-contract.ts';
import { type Edit, EditedSql } from '../core/edited-sql.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import { catalogueName, splitTableName } from '../core/table-name.ts';
import { splitViewStatement } from '../core/view-statement.ts';
import { tableReferences } from './cte-references.ts';
import { parseQuery } from './parse-query.ts';
import { readStatement } from './read-statement.ts';

/**
 * @param connection to a DuckDB without macros or types of a user
 * @param statement a `create view`
 * @returns `whyNot` completes the sentence "It can't be a view, because …"
 */
export async function readViewQuery(
  connection: DuckDBConnection,
  statement: string,
  names: ViewNames,
): Promise<ViewQuery | { whyNot: string }> {
  const given = queryOf(statement);
  const { statements } = await parseQuery(connection, given);
  if (!statements) return { whyNot: 'its query has no fixed columns' };
  const tokens = sqlTokens(given);
  const bytes = Buffer.from(given);
  const edits = new Map<number, Edit>();
  for (const node of tableReferences(nodesIn(statements[0]!.node))) {
    const parts = [node.catalog_name, node.schema_name, node.table_name].filter(Boolean).map(String);
    const name = names.nameOf(parts);
    if (name === undefined) return { whyNot: `it reads ${parts.join('.')}, which is no table of the cluster` };
    const start = String(bytes.subarray(0, Number(node.query_location))).length;
    const first = tokens.findIndex((token) => token.start === start);
    const { schema, table } = splitTableName(name);
    edits.set(start, { start, end: tokens[first + 2 * (parts.length - 1)]!.end, text: `${quotedName(schema)}.${quotedName(table)}` });
  }
  const query = new EditedSql(given, 0, given.length, [...edits.values()]).sql;
  try {
    const read = await readStatement(connection, query, { prefix: 'table/' });
    const unknown = read.calls.find((call) => !names.isBuiltIn(call));
    if (unknown !== undefined) return { whyNot: `it calls ${unknown}, which is the program's own, or needs an extension` };
    if (read.files.length + read.states.length > 0) return { whyNot: 'it reads files' };
    const tables = Object.fromEntries(read.names.map((name) => [`table/${name}`, catalogueName(name)]));
    return { query, resolved: read.query, tables };
  } catch (error) {
    if (!hasCode(error, 'InvalidSql', 'UnknownTable')) throw error;
    return { whyNot: 'it reads files, or calls a table function that a view of the cluster lacks' };
  }
}

/** The names of the columns, if the statement lists any, become part of the query. */
function queryOf(statement: string): string {
  const { columnList, query } = splitViewStatement(statement);
  return columnList ? `SELECT * FROM (${query}) AS renamed ${columnList}` : query;
}
