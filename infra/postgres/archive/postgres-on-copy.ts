import { chown, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { drizzle } from 'drizzle-orm/postgres-js';
import postgres from 'postgres';
import { ArchiveError } from '../../../services/archive/contract.ts';
import type { OpenDatabase } from '../../../services/base/database.ts';
import { SHARED_MEMORY_SETTINGS } from '../../../services/base/postgres-memory.ts';
import { lastLines, type UserIds } from '../../../services/base/run-program.ts';
import { startGuarded } from '../../supervisor/guarded-process.ts';
import { postgresEnvironment } from '../embedded/server.ts';

export interface PostgresOnCopyOptions {
  bin: string;
  dataDir: string;
  sockets: string;
  runAs: UserIds | undefined;
  user: string;
  database: string;
  signal: AbortSignal;
}

/** Used only in the socket's file name. */
const PORT = 5432;

const SETTINGS = {
  listen_addresses: '',
  port: String(PORT),
  shared_buffers: '32MB',
  ...SHARED_MEMORY_SETTINGS,
  max_wal_size: '256MB',
  fsync: 'off',
  autovacuum: 'off',
  archive_mode: 'off',
  // A logical replication subscription in the copy would consume changes meant for the original.
  max_logical_replication_workers: '0',
  // Disabling the other scans forces paginated reads of OTS items to use the primary key index, whatever the statistics say.
  enable_seqscan: 'off',
  enable_bitmapscan: 'off',
  jit: 'off',
};

/**
 * Starts Postgres on a temporary copy of a database (open-past.ts), and waits until it has replayed the WAL as the settings in `recovery` say.
 * Errors: RecoveryFailed, or the abort reason.
 */
export async function startPostgresOnCopy(copy: PostgresOnCopyOptions, recovery: Readonly<Record<string, string>>): Promise<OpenDatabase> {
  const { bin, dataDir, sockets, runAs, user, database, signal } = copy;
  // The original's configuration may refer to files and libraries that this host lacks.
  const files = { 'postgresql.conf': '', 'postgresql.auto.conf': '', 'pg_ident.conf': '', 'pg_hba.conf': 'local all all trust\n' };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(dataDir, name), text, { mode: 0o600 });
    if (runAs) await chown(join(dataDir, name), runAs.uid, runAs.gid);
  }
  await rm(join(dataDir, 'postmaster.pid'), { force: true });
  const log = join(sockets, 'log');
  await rm(log, { force: true }); // an error must show only the log of this attempt
  const settings = Object.entries({ ...SETTINGS, unix_socket_directories: sockets, ...recovery });
  const args = ['-D', dataDir, ...settings.flatMap(([name, value]) => ['-c', `${name}=${value}`])];
  const options = { logFile: log, stopSignal: 'QUIT', env: postgresEnvironment(), ...runAs } as const;
  const server = await startGuarded({ command: join(bin, 'postgres'), args }, options);
  let hasEnded = false;
  void server.ended.then(() => (hasEnded = true));
  // Parses `bigint` as a number, like `openDatabase`.
  const types = { bigint: { to: 20, from: [20], parse: Number, serialize: String } };
  const client = postgres({ host: sockets, port: PORT, user, database, types, max: 2, backoff: false, onnotice: () => {} });
  const close = async (): Promise<void> => {
    await client.end({ timeout: 0 });
    await server.stop();
  };
  try {
    while (!(await isReady(dataDir))) {
      signal.throwIfAborted();
      if (hasEnded) throw failure(await readFile(log, 'utf8').catch(() => ''));
      await delay(50);
    }
    return { db: drizzle({ client }), close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Postgres writes its status to the eighth line of `postmaster.pid`. */
const isReady = async (dataDir: string): Promise<boolean> =>
  (await readFile(join(dataDir, 'postmaster.pid'), 'utf8').catch(() => '')).split('\n')[7]?.trim() === 'ready';

const failure = (log: string): ArchiveError =>
  new ArchiveError('RecoveryFailed', `Postgres could not replay the log:\n${lastLines(log, 8)}`, { details: { log } });
