/**
 * Access to Postgres for services that have tables. The connection pool connects on demand and reconnects after a failure. While Postgres is down,
 * calls fail with errors for which `isDatabaseUnavailable` returns true, and later calls try again.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { SQL } from 'drizzle-orm';
import type { PgDatabase } from 'drizzle-orm/pg-core';
import { drizzle, type PostgresJsQueryResultHKT } from 'drizzle-orm/postgres-js';
import postgres from 'postgres';
import { backoffMs } from './backoff.ts';
import { FeitianError } from './errors.ts';
import { type Random, systemRandom } from './random.ts';
import { followRootCertificates } from './trust.ts';

export type Queryable = Pick<PgDatabase<PostgresJsQueryResultHKT>, 'execute' | 'select' | 'insert' | 'update' | 'delete'>;
export type Database = PgDatabase<PostgresJsQueryResultHKT>;

export interface OpenDatabase {
  readonly db: Database;
  /** Waits up to five seconds for running queries. */
  close(): Promise<void>;
}

/** Having more connections than cores lets Postgres use group commit. Each connection costs Postgres about 5 MB. */
const CONNECTIONS_MAX = 16;

/** `settings`: Postgres settings for these connections only. */
export function openDatabase(url: string, options: { connectionsMax?: number; settings?: Record<string, string> } = {}): OpenDatabase {
  const client = postgres(url, {
    max: options.connectionsMax ?? CONNECTIONS_MAX,
    ...(options.settings ? { connection: options.settings } : {}),
    connect_timeout: 5,
    // Postgres restarts in about a second, but the driver's default delay grows to 20 s.
    backoff: () => 0.2 + Math.random() * 0.3,
    // Columns of type bigint hold sizes and counters below 2^53, so they can be read as numbers.
    types: { bigint: { to: 20, from: [20], parse: Number, serialize: String } },
    onnotice: () => {},
  });
  followRootCertificates(client, url);
  return { db: drizzle({ client: withPreparedStatements(client) }), close: () => client.end({ timeout: 5 }) };
}

/**
 * Returns `settings` if the server accepts them as startup parameters, else `{}`: a connection pooler such as PgBouncer may reject unknown settings.
 * They can't be set later either, because a pooler shares connections between clients.
 */
export async function acceptedSettings(url: string, settings: Record<string, string>): Promise<Record<string, string>> {
  const client = postgres(url, { max: 1, connection: settings, connect_timeout: 5, onnotice: () => {} });
  try {
    await client`select 1`;
    return settings;
  } catch (error) {
    return sqlState(error) === PROTOCOL_VIOLATION ? {} : settings;
  } finally {
    await client.end({ timeout: 5 });
  }
}

/**
 * Makes the client use named prepared statements, which Postgres parses and plans only once per connection. Drizzle sends unnamed ones. Statements
 * must not contain literal values, or their number would be unbounded. Drizzle's templates never contain any.
 */
function withPreparedStatements<T extends postgres.Sql>(client: T): T {
  const unsafe = client.unsafe.bind(client);
  const patched: Record<string, unknown> = {
    unsafe: (text: string, parameters?: [], options?: object) =>
      unsafe(text, parameters, { ...options, prepare: (parameters?.length ?? 0) > 0 }),
  };
  if ('begin' in client) {
    const begin = client.begin.bind(client) as (work: (tx: postgres.TransactionSql) => Promise<unknown>) => Promise<unknown>;
    patched.begin = (work: (tx: postgres.TransactionSql) => Promise<unknown>) => begin((tx) => work(withPreparedStatements(tx as never)));
  }
  return Object.assign(client, patched);
}

/** Runs one statement and returns its rows. The caller is responsible for the type. */
export async function rows<Row extends object>(db: Queryable, statement: SQL): Promise<Row[]> {
  return (await db.execute(statement)) as unknown as Row[];
}

/** Thrown by a transaction that has noticed a conflicting change. The transaction is then retried from its beginning. */
export class TransactionConflict extends Error {
  override readonly name = 'TransactionConflict';
}

const CONFLICT_STATES = ['40001', '40P01', '23505', '23503'];
/** Each failed attempt means that another transaction has committed, so this many failures in a row point to a problem other than contention. */
const TRIES_MAX = 12;

/**
 * Retries `work` after a conflict with another transaction: a serialization failure, a deadlock, or a key that another transaction has inserted (23505) or
 * deleted (23503) meanwhile. `work` must query before it inserts. The retry then finds the conflicting row and can report a proper error.
 */
export async function retryConflicts<T>(work: () => Promise<T>, random: Random = systemRandom): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      const conflict = error instanceof TransactionConflict || CONFLICT_STATES.includes(sqlState(error) ?? '');
      if (!conflict || attempt === TRIES_MAX) throw error;
      await delay(backoffMs(attempt, random, { firstMs: 2, maxMs: 100 }));
    }
  }
}

/** Runs `work` in a transaction, which may be retried as a whole. So `work` must have no effects outside of the database. */
export function inTransaction<T>(db: Database, work: (tx: Queryable) => Promise<T>): Promise<T> {
  return retryConflicts(() => db.transaction(work));
}

/** The SQLSTATE or driver code of an error or of one of its causes. */
export function sqlState(error: unknown): string | undefined {
  for (let at = error; at instanceof Error; at = at.cause) {
    const { code } = at as { code?: unknown };
    if (typeof code === 'string') return code;
  }
  return undefined;
}

/** The error code of a protocol violation. A pooler sends it too when it rejects a connection. */
const PROTOCOL_VIOLATION = '08P01';

/**
 * Whether Postgres did not answer or the connection was lost. The statement may or may not have been executed. Class 08 means connection errors,
 * 57P0x a server that is stopping or starting, and 53300 too many connections.
 */
export function isDatabaseUnavailable(error: unknown): boolean {
  // Feitian's own error codes may look like those of the driver.
  if (error instanceof FeitianError) return false;
  const state = sqlState(error);
  if (state === undefined || state === PROTOCOL_VIOLATION) return false;
  return /^(08...|57P0.|53300|CONNECT.*|ECONN.*|EPIPE|ETIMEDOUT|ENOENT|EHOSTUNREACH|ENETUNREACH|EAI_AGAIN|ENOTFOUND)$/.test(state);
}
