import { quotedName } from '../../base/sql-quote.ts';
import { RdsError } from '../contract.ts';
import { STATISTICS_EXTENSION } from '../core/extensions.ts';
import { type PostgresSocket, type Sql, withSql } from './connect.ts';

export const availableExtensions = async (socket: PostgresSocket): Promise<string[]> =>
  (await withSql(socket, (sql) => sql`select name from pg_available_extensions`)).map(({ name }) => name);

export const extensionsIn = async (socket: PostgresSocket, database: string): Promise<string[]> =>
  (await withSql(socket, (sql) => sql`select extname from pg_extension`, database)).map(({ extname }) => extname);

/** Creates all or none of the extensions, with those that they require. Errors: PostgresFailed. */
export async function createExtensions(socket: PostgresSocket, database: string, names: readonly string[]): Promise<void> {
  const statements = names.map((name) => `create extension if not exists ${quotedName(name)} cascade;`);
  const create = async (sql: Sql): Promise<void> => {
    await sql.unsafe(`set synchronous_commit = on; set search_path = public; ${statements.join(' ')} reset search_path`);
    if (!names.includes(STATISTICS_EXTENSION)) return;
    for (const { name } of await sql`select oid::regprocedure::text as name from pg_proc where proname = 'pg_stat_statements_reset'`)
      await sql.unsafe(`grant execute on function ${name} to pg_database_owner`);
  };
  await withSql(socket, create, database).catch((cause) => {
    throw cause.severity === 'ERROR'
      ? new RdsError('PostgresFailed', `the extension can't be created: ${cause.message}`, { cause })
      : cause;
  });
}
