/** Gives the rows of the emulated catalogue to queries that run elsewhere: in the engine, and in jobs. */
import type { DuckDBValue } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { SqlError } from '../contract.ts';
import { EditedSql } from '../core/edited-sql.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import { DEFAULT_SCHEMA, splitTableName } from '../core/table-name.ts';
import type { ResultColumn } from '../session-contract.ts';
import { SERVER_VERSION } from './known-settings.ts';
import type { Listing } from './read-tables.ts';
import { SessionCatalogue } from './session-catalogue.ts';

/** What `current_database()` gives in such a query. */
const DATABASE = 'memory';

/** A query of constants, with the rows that a client of the SQL port finds in `view`. Errors: UnknownTable. */
export async function catalogueViewQuery(view: string, user: string, list: () => Promise<Listing>): Promise<string> {
  const catalogue = new SessionCatalogue(list, { user, database: DATABASE, version: SERVER_VERSION }, () => [
    ['search_path', DEFAULT_SCHEMA],
  ]);
  const { schema, table } = splitTableName(view);
  const sql = `select * from ${schema}.${quotedName(table)}`;
  try {
    const prepared = await catalogue.prepare(new EditedSql(sql, 0, sql.length, catalogue.edit(sqlTokens(sql))).sql);
    const answer = await prepared.run([], new AbortController().signal);
    const rows: DuckDBValue[][] = [];
    for await (const batch of answer.rows) rows.push(...batch);
    prepared.close();
    return constantsQuery(answer.columns, rows);
  } catch (error) {
    const isUnknown = error instanceof SqlError && /Table with name .* does not exist/.test(error.reason);
    throw isUnknown ? new SqlError('UnknownTable', `there is no table ${view}`) : error;
  } finally {
    await catalogue.close();
  }
}

/** The values are one JSON text, which parses quickly. A column with only one value is left out of it, since a job's plan carries this query. */
function constantsQuery(columns: readonly ResultColumn[], rows: readonly DuckDBValue[][]): string {
  const texts = rows.map((row) => row.map((value) => (value === null ? null : String(value))));
  const varying = [...columns.keys()].filter((i) => texts.some((row) => row[i] !== texts[0]![i]));
  const selected = columns.map(({ name, type }, i) => {
    const first = texts[0]?.[i];
    const constant = first == null ? 'null' : quoted(first);
    return `cast(${varying.includes(i) ? `cells[${varying.indexOf(i) + 1}]` : constant} as ${type}) as ${quotedName(name)}`;
  });
  const json = JSON.stringify(texts.map((row) => varying.map((i) => row[i])));
  return `select ${selected.join(', ')} from unnest(from_json(${quoted(json)}, '[["VARCHAR"]]')) as listed(cells)`;
}
