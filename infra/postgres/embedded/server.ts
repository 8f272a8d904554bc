/** Creates, configures and waits for the Postgres of a local cluster, which stores its metadata. */
import { chown, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import postgres from 'postgres';
import { backoffMs } from '../../../services/base/backoff.ts';
import { SHARED_MEMORY_SETTINGS } from '../../../services/base/postgres-memory.ts';
import { systemRandom } from '../../../services/base/random.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { verifiedUrl } from '../../../services/base/trust.ts';
import { clearPostgresVariables } from '../../directory/foreign-settings.ts';
import { ensurePasswordFile } from '../../directory/password-file.ts';
import { ClusterError } from '../../errors.ts';
import { exists } from '../../exists.ts';
import { type PostgresPrograms, postgresPrograms } from '../../setup/postgres.ts';
import { installData, resolveDataDirectory, stagingPathOf } from './data-directory.ts';

const USER = 'feitian';
const DATABASE = 'feitian';
const VERSION_FILE = 'PG_VERSION';

/** Postgres settings. The sizes suit a small host: metadata of a few million files, a hundred connections. */
const SETTINGS: Record<string, string> = {
  listen_addresses: '127.0.0.1',
  unix_socket_directories: '',
  shared_buffers: '64MB',
  ...SHARED_MEMORY_SETTINGS,
  max_connections: '200',
  max_wal_size: '512MB',
  checkpoint_timeout: '15min',
  // There is no replication, so the WAL needs only enough for crash recovery.
  wal_level: 'minimal',
  max_wal_senders: '0',
  max_logical_replication_workers: '0',
  // Compiling queries pays off for reports that take seconds, not for lookups that take less than a millisecond.
  jit: 'off',
  // On macOS, only this makes the disk flush its cache. Otherwise a power loss could lose committed data.
  ...(process.platform === 'darwin' ? { wal_sync_method: 'fsync_writethrough' } : {}),
  // Postgres reads in the same process instead of in three I/O workers, because the data fits into memory.
  io_method: 'sync',
};

export interface PostgresHome {
  programs: PostgresPrograms;
  directory: string;
  dataDir: string;
  password: string;
  /** Set if the server requires TLS. */
  caFile?: string;
}

/** Creates a new database in `<directory>/postgres`, or uses the existing one. */
export async function preparePostgres(directory: string): Promise<PostgresHome> {
  if (!process.env.FEITIAN_DATABASE_URL) clearPostgresVariables();
  const programs = await postgresPrograms();
  const password = await ensurePasswordFile(join(directory, 'keys', 'postgres-password'));
  const dataDir = await resolveDataDirectory(join(directory, 'postgres'), programs.runAs);
  if (!(await exists(join(dataDir, VERSION_FILE)))) await initialise(programs, dataDir, password);
  return { programs, directory, dataDir, password };
}

/** Runs `initdb` in a staging directory and renames the result, so that an interrupted start leaves no partial database. */
async function initialise({ initdb, runAs }: PostgresPrograms, dataDir: string, password: string): Promise<void> {
  const staging = stagingPathOf(dataDir);
  const [dataInStaging, passwordFile] = [join(staging, 'data'), join(staging, 'password')];
  try {
    await rm(staging, { recursive: true, force: true });
    await mkdir(staging, { mode: 0o700 });
    await writeFile(passwordFile, password, { mode: 0o600 });
    if (runAs) for (const path of [staging, passwordFile]) await chown(path, runAs.uid, runAs.gid);
    const args = [
      '--pgdata',
      dataInStaging,
      '--username',
      USER,
      '--pwfile',
      passwordFile,
      '--auth',
      'scram-sha-256',
      '--locale',
      'C',
      '--encoding',
      'UTF8',
      // Syncs the file system once instead of a thousand files one by one.
      ...(process.platform === 'linux' ? ['--sync-method', 'syncfs'] : []),
    ];
    await runProgram(initdb, args, { timeoutMs: 120_000, cwd: '/', env: postgresEnvironment(), ...runAs }).catch(explainInitdb);
    await installData(dataInStaging, dataDir);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

function explainInitdb(cause: Error): never {
  if (!cause.message.includes('could not look up effective user ID')) throw cause;
  const why = `Postgres cannot make a database for user ${process.getuid!()}, because this user has no name`;
  throw new ClusterError('NoPostgres', `${why}. Add a line for it to /etc/passwd, or set FEITIAN_DATABASE_URL.`, { cause });
}

/** The command line of a server; `overrides` replace our settings. Stop it with SIGINT, which disconnects clients; SIGTERM would wait for them. */
export function postgresCommand(
  { programs, dataDir }: PostgresHome,
  port: number,
  overrides: Readonly<Record<string, string>> = {},
): { command: string; args: string[] } {
  const settings = Object.entries({ ...SETTINGS, port: String(port), ...overrides }).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
  return { command: programs.postgres, args: ['-D', dataDir, ...settings] };
}

/** Removes the caller's PG… variables, and sets the language of messages. */
export function postgresEnvironment(): Record<string, string | undefined> {
  const cleared = Object.fromEntries(Object.keys(process.env).map((name) => [name, name.startsWith('PG') ? undefined : process.env[name]]));
  return { ...cleared, LC_ALL: 'C', TZ: 'UTC' };
}

export function postgresUrl({ password, caFile }: PostgresHome, port: number, database = DATABASE): string {
  const url = `postgres://${USER}:${password}@127.0.0.1:${port}/${database}`;
  return caFile ? verifiedUrl(url, caFile) : url;
}

/** Waits until the server answers, then creates our database if it does not exist. */
export async function awaitPostgres(home: PostgresHome, port: number, signal?: AbortSignal): Promise<void> {
  const sql = connect(postgresUrl(home, port, 'postgres'));
  try {
    for (let tries = 1; ; tries++) {
      signal?.throwIfAborted();
      try {
        const [found] = await sql`select 1 from pg_database where datname = ${DATABASE}`;
        if (!found) await sql`create database ${sql(DATABASE)}`;
        await wakeArchiving(sql);
        return;
      } catch (error) {
        const { code } = error as { code: string };
        if (code === WRONG_PASSWORD) {
          const why = `the database in ${home.dataDir} does not accept the password in keys/postgres-password, so it belongs to another cluster`;
          const command = `feitian up --dir ${shellWord(home.directory)} --accept postgres`;
          const advice = `Put the right database back; or, to use this one, also copy the password file of its cluster, and start with: ${command}`;
          throw new ClusterError('PartsDiffer', `${why}. ${advice}`, { cause: error });
        }
        if (!NOT_READY_CODES.includes(code)) throw error;
        await delay(backoffMs(tries, systemRandom, RETRY), undefined, { signal });
      }
    }
  } finally {
    await sql.end({ timeout: 1 });
  }
}

/**
 * `archive_timeout` only works while Postgres's checkpointer is awake. At a start, the checkpointer goes to sleep before the WAL is replayed, for up
 * to `checkpoint_timeout`. A checkpoint wakes it up.
 */
async function wakeArchiving(sql: postgres.Sql): Promise<void> {
  const [mode] = await sql`show archive_mode`;
  if (mode?.archive_mode === 'on') await sql`checkpoint`;
}

/** A new server answers within milliseconds. One that recovers from a crash can take minutes, and logs each attempt. */
const RETRY = { firstMs: 25, maxMs: 250 };
const WRONG_PASSWORD = '28P01';
/** The server is not ready yet: connection refused or closed, or "the database system is starting up". */
const NOT_READY_CODES = ['ECONNREFUSED', 'ECONNRESET', 'CONNECTION_CLOSED', '57P03'];

/** Checks that the database of FEITIAN_DATABASE_URL answers a query. Errors: BadConfig, with the reason but without the password. */
export async function checkDatabase(url: string): Promise<void> {
  let shown = url;
  try {
    shown = new URL(url).host + new URL(url).pathname;
    const sql = connect(url);
    try {
      await sql`select 1`;
    } finally {
      await sql.end({ timeout: 1 });
    }
  } catch (cause) {
    const { message, code } = cause as Error & { code?: string };
    throw new ClusterError('BadConfig', `the database of FEITIAN_DATABASE_URL (${shown}) does not answer: ${message || code}`, { cause });
  }
}

function connect(url: string) {
  // Disables the driver's reconnect backoff, which grows to 20 s.
  return postgres(url, { max: 1, connect_timeout: 10, backoff: false, onnotice: () => {}, fetch_types: false });
}
