/**
 * The backups of a running instance. The primary archives its WAL and makes a base backup daily. Once a week it *checks* the newest backup with a
 * test restore. A standby keeps each WAL file until the primary has archived it. If promoted, it archives the rest, so a failover leaves no gap.
 */
import { existsSync } from 'node:fs';
import type { z } from 'zod';
import { Archiver, answerRequests, isSegment, MARKER, segmentPosition } from '../../archive/client.ts';
import type { ArchiveStatus } from '../../archive/contract.ts';
import { readJson, writeJson } from '../../backup/client.ts';
import type { BackupStore } from '../../backup/contract.ts';
import { messageOf, reasonOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { findSpan } from '../backup-store.ts';
import { type Database, RdsError } from '../contract.ts';
import { DROP_LOG_FREE_BYTES } from '../core/disk-level.ts';
import { settingsOf } from '../core/postgres-settings.ts';
import { type BuildRecord, buildRecordSchema, checkSchema, type DatabaseInstance } from '../keeper-contract.ts';
import { type PostgresSocket, urlOf } from './connect.ts';
import { assertSpaceForCopy } from './disk.ts';
import type { KeeperContext } from './engine.ts';
import { removeFromHome } from './home.ts';
import { restoreInto } from './make-data.ts';
import { readPostmasterState } from './postmaster-file.ts';
import { verifyCopy } from './verify-copy.ts';

/** Directory in which `archive_command` leaves its requests to us. It is outside the data directory, which Patroni copies and empties. */
export const ARCHIVE_REQUESTS_DIRECTORY = '../log-requests';

const CHECK_FILE = 'check.json';
const buildFile = (version: number): string => `build-${version}.json`;
const CHECK_EVERY_MS = { passed: 7 * 86_400_000, failed: 3_600_000 };
/** How long a standby waits for the primary to archive a WAL file. It is shorter than the timeout of Postgres's `archive_command`. */
const STANDBY_WAIT = { ms: 55_000, everyMs: 500 };

export interface BackupsOptions {
  context: KeeperContext;
  database(): Database;
  store: BackupStore;
  socket: PostgresSocket;
  bin: string;
  /** Aborts when the instance begins to stop. A test restore that is interrupted by this does not count as failed. */
  signal: AbortSignal;
  /** The primary's status, if it answers. */
  primary(): Promise<DatabaseInstance | undefined>;
}

export class InstanceBackups {
  archived: string | undefined;
  readonly #options: BackupsOptions;
  readonly #dataDir: string;
  readonly #stopping = new AbortController();
  readonly #requestLoop: Promise<void>;
  #archiver: Archiver | undefined;
  #firstFlush: Promise<void> | undefined;
  #status: ArchiveStatus = {};
  /** The result of the last test restore, or *check*. Null if there has been none; undefined if not read yet. */
  #check: z.output<typeof checkSchema> | null | undefined;
  #checking: Promise<void> | undefined;
  #checkedBaseAtMs: number | undefined;
  /** The build record (which Postgres binaries run, and what the data needs from them) that is stored, or being stored, with the backups. */
  #build: { text: string; storing: Promise<void> } | undefined;
  /** The last segment that the primary is known to have archived. */
  #primaryArchived = '';

  constructor(options: BackupsOptions) {
    this.#options = options;
    const { home, log } = options.context;
    this.#dataDir = `${home.real}/${options.database().version}`;
    const requestOptions = {
      dataDir: this.#dataDir,
      requests: ARCHIVE_REQUESTS_DIRECTORY,
      runAs: home.runAs,
      signal: this.#stopping.signal,
    };
    this.#requestLoop = answerRequests(requestOptions, (file, path) => this.#archiveFile(file, path)).catch((error) =>
      log.error({ error }, 'archive.broken_off'),
    );
  }

  get status(): DatabaseInstance['backups'] {
    return this.#archiver && { ...this.#status, ...(this.#check ? { check: this.#check } : {}) };
  }

  /** Call this after each poll of Postgres. Only a primary runs the archiver. A due test restore starts once the archive can be restored. */
  follow(isStandby: boolean): void {
    if (isStandby) return void this.#stopArchiver();
    // Promotion restarts the timer of `archive_timeout`, so back-to-back failovers would never switch the WAL segment. Hence flush once.
    this.#firstFlush ??= this.#ensureArchiver()
      .flush()
      .catch((error) => this.#options.context.log.info({ error: messageOf(error) }, 'archive.not_flushed'));
    const check = this.#check;
    const isDue = !check || Date.now() - check.atMs > CHECK_EVERY_MS[check.problem === undefined ? 'passed' : 'failed'];
    if (isDue && this.#status.moments?.length && !this.#status.problem)
      this.#checking ??= this.#checkIfDue()
        .catch((error) => this.#options.context.log.warn({ error: messageOf(error) }, 'backup.not_checked'))
        .finally(() => (this.#checking = undefined));
  }

  /** Primary only: stores the build record, so that a restore can choose the same build instead of the newest. A failure is only logged. */
  storeBuild(build: BuildRecord): Promise<void> {
    const { context, database, store } = this.#options;
    const text = JSON.stringify(build);
    if (this.#build?.text === text || !this.#status.moments || this.#status.problem) return this.#build?.storing ?? Promise.resolve();
    const storing = Promise.resolve(this.#build?.storing)
      .then(() => writeJson(store, buildFile(database().version), build))
      .catch((error) => {
        context.log.warn({ error: messageOf(error) }, 'build.not_stored');
        this.#build = undefined;
      });
    this.#build = { text, storing };
    return storing;
  }

  /** Resolves when every commit is in the archive. Errors: BackupFailed. */
  flush(): Promise<void> {
    return this.#unlessFailing(this.#ensureArchiver().flush());
  }

  /**
   * Ensures a test-restored base backup. `isNew`: make one even if one exists. @returns why the test restore failed, if it did. Errors: BackupFailed.
   */
  async backUp(isNew: boolean): Promise<string | undefined> {
    await this.#unlessFailing(this.#ensureArchiver().backUp(isNew));
    while (this.#checking) await this.#checking;
    if (this.#check && this.#check.problem === undefined && this.#checkedBaseAtMs === this.#status.baseAtMs) return undefined;
    const checking = this.#testRestore();
    this.#checking = checking.catch(() => {}).finally(() => (this.#checking = undefined));
    await checking;
    return this.#check?.problem;
  }

  /** Call this after Postgres has stopped, because it archives its last WAL during shutdown. */
  async stop(): Promise<void> {
    this.#stopping.abort(new Error('the instance stops'));
    await Promise.all([this.#stopArchiver(), this.#requestLoop, this.#checking]);
  }

  /** Waits for `work`, but fails if archiving keeps failing. The archiver itself would wait forever for an unreachable store. */
  async #unlessFailing(work: Promise<void>): Promise<void> {
    const finished = new AbortController();
    const startedMs = performance.now();
    const failing = async (): Promise<void> => {
      while (!finished.signal.aborted) {
        await pause(1_000, finished.signal);
        const { problem } = this.#status;
        // An earlier problem may be over, so give Postgres some seconds to retry. A problem of base backups alone is ignored: WAL is still stored.
        if (problem && !problem.isBase && performance.now() - startedMs > 10_000) throw new Error(problem.message);
      }
    };
    try {
      await Promise.race([work, failing()]);
    } catch (cause) {
      throw new RdsError('BackupFailed', reasonOf(cause), { cause });
    } finally {
      finished.abort();
    }
  }

  async #archiveFile(file: string, path: string): Promise<string> {
    const untilMs = performance.now() + STANDBY_WAIT.ms;
    while (existsSync(`${this.#dataDir}/standby.signal`)) {
      if (!isArchivedByPrimary(file, this.#primaryArchived))
        this.#primaryArchived = (await this.#options.primary().catch(() => undefined))?.archived ?? '';
      if (isArchivedByPrimary(file, this.#primaryArchived)) return 'ok';
      // Fail at once during shutdown, because Postgres waits for the answer.
      if ((await readPostmasterState(this.#dataDir))?.state === 'stopping' || performance.now() > untilMs)
        throw new Error('the primary has not archived this file yet, so the standby keeps it');
      await pause(STANDBY_WAIT.everyMs, this.#stopping.signal);
      this.#stopping.signal.throwIfAborted();
    }
    const answer = await this.#ensureArchiver().archiveFile(file, path);
    if (isSegment(file)) this.archived = file;
    return answer;
  }

  #ensureArchiver(): Archiver {
    if (this.#archiver) return this.#archiver;
    this.#stopping.signal.throwIfAborted();
    const { context, database, store, socket } = this.#options;
    const archiver = new Archiver({
      cluster: database().id,
      databaseUrl: urlOf(socket),
      dataDir: this.#dataDir,
      runAs: context.home.runAs,
      store,
      keepMs: () => database().keepMs,
      followsTimelines: true,
      freeBytesMin: DROP_LOG_FREE_BYTES,
      onStatus: (status) => (this.#status = status),
      log: context.log,
    });
    archiver.start({ answers: false });
    return (this.#archiver = archiver);
  }

  async #stopArchiver(): Promise<void> {
    const archiver = this.#archiver;
    this.#archiver = this.#firstFlush = this.#check = this.#build = undefined;
    this.#status = {};
    await archiver?.stop();
  }

  async #checkIfDue(): Promise<void> {
    if (this.#check !== undefined) return await this.#testRestore();
    this.#check = (await readJson(this.#options.store, CHECK_FILE, checkSchema)) ?? null;
  }

  /** Restores the latest state into a scratch directory, and verifies it. */
  async #testRestore(): Promise<void> {
    const { context, database, store, bin } = this.#options;
    const { home, log } = context;
    const signal = AbortSignal.any([this.#options.signal, this.#stopping.signal]);
    const files = { home, output: { write: () => {} }, bin, directory: 'trial', signal };
    const settings = { ...settingsOf(database()), archive_mode: 'off', shared_buffers: '32MB', max_worker_processes: '0', fsync: 'off' };
    let problem: string | undefined;
    try {
      await assertSpaceForCopy(home, database().version);
      const span = await findSpan(store, 'latest');
      this.#checkedBaseAtMs = span.fromMs;
      await restoreInto(files, { store, span, targetTime: 'latest' }, settings, verifyCopy);
    } catch (error) {
      signal.throwIfAborted();
      problem = reasonOf(error);
    } finally {
      await removeFromHome(home, files.directory);
    }
    log[problem === undefined ? 'info' : 'error']({ problem }, 'backup.checked');
    this.#check = { atMs: Date.now(), ...(problem === undefined ? {} : { problem }) };
    await writeJson(store, CHECK_FILE, this.#check);
  }
}

/** The archive's directory may be the empty mount point of a missing disk, so the archiver writes only where it finds this marker file. */
export const writeArchiveMarker = (store: BackupStore, { id }: Database): Promise<void> => writeJson(store, MARKER, { clusterDir: id });

export const storedBuild = (store: BackupStore, version: number): Promise<BuildRecord | undefined> =>
  readJson(store, buildFile(version), buildRecordSchema);

/** Whether a standby can drop a WAL file. The primary archives segments in order, and each timeline history file repeats the previous one. */
const isArchivedByPrimary = (file: string, archived: string): boolean =>
  !isSegment(file) || segmentPosition(file) <= segmentPosition(archived);
