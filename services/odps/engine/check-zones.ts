/** Finds text with time zones that DuckDB would cast to the wrong instant. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { DATA_EXCEPTION } from '../core/sql-states.ts';
import { hasNoZoneSql, withOffsetSql } from '../core/time-casts.ts';
import type { AssignedColumn } from './check-values.ts';

export const hasMisreadZoneSql = (text: string): string =>
  `try_cast(${text} as timestamptz) <> try_cast(${withOffsetSql(text)} as timestamptz)`;

/** DuckDB applies a zone's name to the following values that have no zone. So a column must not get both kinds. Errors: InvalidSql. */
export async function checkMixedZones(connection: DuckDBConnection, rows: string, given: readonly AssignedColumn[]): Promise<void> {
  for (const { name, type, to } of given) {
    if (!type.startsWith('VARCHAR') || !to.type.startsWith('TIMESTAMP WITH TIME ZONE')) continue;
    const value = to.type.endsWith(']') ? `unnest(try_cast(${quotedName(name)} as varchar[]))` : `${quotedName(name)}::varchar`;
    const find = async (condition: string): Promise<unknown> =>
      (await connection.runAndReadAll(`from (select ${value} as v from ${rows}) where ${condition} limit 1`)).getRows()[0]?.[0];
    const named = await find(`regexp_matches(v, '[0-9] +[A-Za-z]') and not regexp_matches(v, ' (utc|gmt)$', 'i')`);
    const bare = named && (await find(hasNoZoneSql('v')));
    if (bare)
      throw new SqlError('InvalidSql', `${bare} does not fit into the column ${to.name} together with ${named}`, {
        details: { sqlState: DATA_EXCEPTION, hint: 'Give every value a zone, or write offsets such as +01.' },
      });
  }
}
