import postgres from 'postgres';
import { ADMIN } from '../contract.ts';

export type Sql = postgres.Sql;

/** How a keeper reaches its Postgres: the directory (`sockets`) and port of the unix socket. */
export interface PostgresSocket {
  sockets: string;
  port: number;
  /** For a Postgres on another node, whose host name is then in `sockets`. */
  password?: string;
}

/** Session settings that override users' defaults. The keeper's commits wait for no standby: after a failover, the new keeper repeats lost ones. */
const SESSION = {
  application_name: 'feitian',
  synchronous_commit: 'local',
  default_transaction_read_only: 'off',
  default_transaction_isolation: 'read committed',
  statement_timeout: '0',
  search_path: 'pg_catalog',
  role: 'none',
  lock_timeout: '0',
  idle_session_timeout: '0',
  log_min_duration_statement: '-1',
};

/** Opens one connection as the administrator, and closes it after `use`. */
export async function withSql<T>(
  { sockets, port, password }: PostgresSocket,
  use: (sql: Sql) => Promise<T>,
  database = 'postgres',
): Promise<T> {
  const sql = postgres({
    host: sockets,
    port,
    user: ADMIN,
    password,
    database,
    max: 1,
    max_lifetime: null,
    connect_timeout: 60,
    backoff: false,
    fetch_types: false,
    // A user's function, such as that of an index, could replace a prepared statement of this session.
    prepare: false,
    onnotice: () => {},
    connection: SESSION as never,
  });
  try {
    return await use(sql);
  } finally {
    await sql.end({ timeout: 1 });
  }
}

/** The same connection as a URL, for the archiver. */
export const urlOf = ({ sockets, port }: PostgresSocket): string =>
  `postgres://${ADMIN}@localhost/postgres?${new URLSearchParams({ host: sockets, port: String(port), ...SESSION })}`;

export const inDatabaseAt =
  (socket: PostgresSocket) =>
  <T>(name: string, use: (sql: Sql) => Promise<T>): Promise<T> =>
    withSql(socket, use, name);

/** Names of the databases that accept connections. The limit -2 marks a database that `drop database` has begun to delete. */
export async function databaseNames(socket: PostgresSocket): Promise<string[]> {
  const rows = await withSql(socket, (sql) => sql`select datname from pg_database where datallowconn and datconnlimit <> -2 order by 1`);
  return rows.map(({ datname }) => datname);
}

export async function inEachDatabase<T>(socket: PostgresSocket, use: (sql: Sql, name: string) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (const name of await databaseNames(socket)) results.push(await withSql(socket, (sql) => use(sql, name), name));
  return results;
}
