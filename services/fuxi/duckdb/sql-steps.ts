/** What creating and reading a private database share. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { Namespace, TableLocation } from '../duckdb-contract.ts';

export const namespaceSql = ({ database, schema }: Namespace): string => `${quotedName(database)}.${quotedName(schema)}`;

export const nameSql = (location: TableLocation): string => `${namespaceSql(location)}.${quotedName(location.table)}`;

export const select = async <Row>(connection: DuckDBConnection, query: string): Promise<Row[]> =>
  (await connection.runAndReadAll(query)).getRowObjectsJS() as Row[];

/** Changes with the columns of a table, its rows, and their order. */
export async function checksumOf(connection: DuckDBConnection, location: TableLocation): Promise<string> {
  const columns = await select(connection, `select column_name, column_type from (describe ${nameSql(location)})`);
  const rows = await select(connection, `select sum(hash(rowid, *columns(*)))::varchar as checksum from ${nameSql(location)}`);
  return JSON.stringify([columns, rows]);
}

/** Whether a statement does not fit the tables or their rows, as opposed to a lack of memory or space. */
export const isMisfit = (error: unknown): boolean =>
  /^(Failed to \w+ statements?: )?(Catalog|Binder|Constraint|Conversion|Permission|Dependency|Parser|Invalid Input|Missing Extension) Error/.test(
    (error as Error).message,
  );

/** Runs steps that may depend on each other, until none of those left succeeds. @returns these, with their errors */
export async function inAnyOrder<Step>(steps: readonly Step[], run: (step: Step) => Promise<unknown>): Promise<Map<Step, unknown>> {
  for (let left = steps; ; ) {
    const failed = new Map<Step, unknown>();
    for (const step of left) await run(step).catch((error) => (isMisfit(error) ? failed.set(step, error) : Promise.reject(error)));
    if (failed.size === 0 || failed.size === left.length) return failed;
    left = [...failed.keys()];
  }
}
