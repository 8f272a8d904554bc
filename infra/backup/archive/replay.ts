/**
 * Runs a Postgres that replays the WAL of `span` over its unpacked base backup, up to `targetTime`, and then stops. It listens only on a socket in a
 * private directory. So connecting needs no password, which allows setting the cluster's password. Indexes are rebuilt for the collation versions of
 * this Postgres build.
 */
import { chown, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import postgres from 'postgres';
import { type InDatabase, reindexChangedCollations } from '../../../services/archive/collations.ts';
import { ArchiveError } from '../../../services/archive/contract.ts';
import { replayLog } from '../../../services/archive/replay-log.ts';
import type { Span } from '../../../services/archive/spans.ts';
import type { BackupStore } from '../../../services/backup/contract.ts';
import { lastLines } from '../../../services/base/run-program.ts';
import { startGuardedPostgres } from '../../postgres/embedded/guarded-postgres.ts';
import type { PostgresHome } from '../../postgres/embedded/server.ts';
import { publicDirectory } from '../../setup/postgres.ts';

export interface ReplayOptions {
  home: PostgresHome;
  store: BackupStore;
  span: Span;
  targetTime: number | 'latest';
  /** Log file of Postgres. */
  log: string;
}

/** @returns the time of the last replayed commit. Errors: RecoveryFailed, NotPossible. */
export async function replayClusterWal(options: ReplayOptions): Promise<number | undefined> {
  const { dataDir, programs } = options.home;
  const { runAs } = programs;
  // The path of a socket can have at most 104 bytes, so it can't be in the data directory.
  const socketDir = await mkdtemp(join(await publicDirectory(), 'restore-'));
  try {
    await writeFile(join(socketDir, 'hba.conf'), 'local all all trust\n');
    if (runAs) await chown(socketDir, runAs.uid, runAs.gid);
    return await replayLog({ ...options, dataDir, runAs }, async (recovery, target) => {
      const replayedMs = await runRecovery(options, socketDir, recovery);
      // Prefer the target's time, because Postgres does not record the time of the commit at which recovery stops.
      return target ? target.atMs : replayedMs;
    });
  } finally {
    await rm(socketDir, { recursive: true, force: true });
  }
}

async function runRecovery(
  { home, log }: ReplayOptions,
  socketDir: string,
  recovery: Readonly<Record<string, string>>,
): Promise<number | undefined> {
  const { size } = await stat(log).catch(() => ({ size: 0 }));
  const socketOnly = { listen_addresses: '', unix_socket_directories: socketDir, hba_file: join(socketDir, 'hba.conf') };
  const settings = { ...socketOnly, max_logical_replication_workers: '0', ...recovery };
  const { ended, stop } = await startGuardedPostgres(home, { port: PORT, settings, logFile: log });
  try {
    const lastTransactionMs = await awaitRecovery(home, socketDir, ended);
    await reindexChangedCollations(inDatabaseAt(socketDir));
    await stop();
    if ((await ended) === 0) return lastTransactionMs;
  } catch (error) {
    await stop();
    const isEnded = error === ENDED;
    if (!isEnded) throw error;
  }
  const logText = (await readFile(log)).subarray(size).toString('utf8');
  throw new ArchiveError('RecoveryFailed', `Postgres could not replay the log; the end of ${log}:\n${lastLines(logText, 8)}`, {
    details: { log: logText },
  });
}

const PORT = 5432;
const ENDED = new Error('Postgres ended');

const connect = (host: string, database: string): postgres.Sql =>
  postgres({
    host,
    port: PORT,
    user: 'feitian',
    database,
    max: 1,
    onnotice: () => {},
    fetch_types: false,
    backoff: false, // After failed attempts, the driver would wait up to 20 s before the next.
    connection: { search_path: 'pg_catalog' },
  });

const inDatabaseAt =
  (socketDir: string): InDatabase =>
  (database, use) => {
    const sql = connect(socketDir, database);
    return use(sql).finally(() => sql.end({ timeout: 1 }));
  };

/** Waits, without a timeout, until the WAL is replayed, and sets the cluster's password. @returns the time of the last replayed commit */
async function awaitRecovery({ password }: PostgresHome, socketDir: string, ended: Promise<unknown>): Promise<number | undefined> {
  const rejectsOnExit = ended.then(() => {
    throw ENDED;
  });
  rejectsOnExit.catch(() => {});
  const sql = connect(socketDir, 'postgres');
  const pollUntilReady = async (): Promise<number | undefined> => {
    for (;;) {
      try {
        const [last] = await sql`select (extract(epoch from pg_last_xact_replay_timestamp()) * 1000)::float8 as ms`;
        await sql.unsafe(`alter role current_user password '${password}'`);
        return (last as { ms: number | null }).ms ?? undefined;
      } catch (error) {
        if (!NOT_READY_CODES.includes((error as { code: string }).code)) throw error;
        await Promise.race([delay(50), rejectsOnExit]);
      }
    }
  };
  try {
    return await Promise.race([pollUntilReady(), rejectsOnExit]);
  } finally {
    await sql.end({ timeout: 1 });
  }
}

/** The server is not ready yet: no socket, connection closed, or "the database system is starting up". */
const NOT_READY_CODES = ['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'CONNECTION_CLOSED', '57P03'];
