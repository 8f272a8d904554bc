/**
 * Continuous archiving of one Postgres server: stores each finished WAL file, makes a base backup every day, and removes expired data.
 *
 * While the archive is unwritable, Postgres keeps its WAL and retries, so its disk fills. The archiver reports this in its status at once. When the
 * disk is nearly full, it lets Postgres drop WAL that was never stored, because a gap in the archive is better than a stopped database. It then
 * starts a new series (a gapless run of WAL with its base backups).
 */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type postgres from 'postgres';
import { readJson, writeJson } from '../backup/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import { reasonOf } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { measureDisk } from '../base/measure-disk.ts';
import type { UserIds } from '../base/run-program.ts';
import { FILES, MANIFEST, takeBaseBackup } from './base-backup.ts';
import { connectForBackup } from './connect.ts';
import { ArchiveError, type ArchiveStatus } from './contract.ts';
import { readDatabaseIdentity } from './database-identity.ts';
import { isSegment, SEGMENT_BYTES } from './log-names.ts';
import { type QuietSince, quietSince } from './quiet.ts';
import { answerRequests } from './requests.ts';
import { expiredFiles, mergeSpans, spansOf } from './spans.ts';
import {
  formatTimestamp,
  isSameLogFile,
  MARKER,
  markerSchema,
  newSeriesId,
  prefixOf,
  QUIET_FILE,
  readHistory,
  readSeries,
  removeSeries,
  type StoredSeries as Series,
  type SeriesIdentity,
  storeLogFile,
  writeSeries,
} from './stored-series.ts';
import { isHistory, onNewestTimeline, parseHistory } from './timelines.ts';

export interface ArchiverOptions {
  cluster: string;
  databaseUrl: string;
  dataDir: string;
  /** The user that Postgres runs as, if it differs from this process's user. */
  runAs: UserIds | undefined;
  store: BackupStore;
  /** Retention period for point-in-time restores. */
  keepMs(): number;
  /** The series to continue. @default a new one */
  series?: string;
  /** Called when a new series starts. Pass its id as `series` at the next start. */
  onSeries?: (series: string) => void;
  /** Alternative to `series` for a database with standbys: continues the database's newest series, even on a new timeline. @default false */
  followsTimelines?: boolean;
  onStatus: (status: ArchiveStatus) => void;
  log: Logger;
  /** @default a day */
  baseEveryMs?: number;
  /** How often to poll the database and check for due work. @default 30 s */
  pollEveryMs?: number;
  /** Below this much free space on Postgres's disk, WAL that cannot be stored is dropped. @default 512 MiB, Postgres's usual WAL size */
  freeBytesMin?: number;
}

type ProblemKind = 'log' | 'look' | 'base';

/** Delay before retrying a failed poll, for example during a restart of the database. */
const POLL_RETRY_MS = 2_000;

export class Archiver {
  readonly #options: ArchiverOptions & Required<Pick<ArchiverOptions, 'baseEveryMs' | 'pollEveryMs' | 'freeBytesMin'>>;
  readonly #sql: postgres.Sql;
  readonly #stopping = new AbortController();
  readonly #onStored = new Set<() => void>();
  #work: Promise<unknown>[] = [];
  /** The series that is being written, once it is open. */
  #series: Series | undefined;
  /** Earlier series, which can still be restored or have yet to be removed. */
  #older: Series[] = [];
  #pollNow = new AbortController();
  #opening: Promise<Series> | undefined;
  /** Serializes base backups. */
  #queue: Promise<void> = Promise.resolve();
  #quiet: QuietSince;
  /** Current failures by kind: storing WAL (`log`), polling the database or the store (`look`), making a base backup (`base`). */
  readonly #problems = new Map<ProblemKind, NonNullable<ArchiveStatus['problem']>>();
  /** WAL was dropped, so the next stored file starts a new series. */
  #hasGap = false;

  constructor(options: ArchiverOptions) {
    this.#options = { baseEveryMs: 86_400_000, pollEveryMs: 30_000, freeBytesMin: 512 * 1_048_576, ...options };
    this.#sql = connectForBackup(options.databaseUrl);
  }

  /** Pass `answers: false` if the caller itself serves the requests of Postgres's `archive_command`, and passes the files to `archiveFile`. */
  start({ answers = true } = {}): void {
    const { dataDir, runAs, log } = this.#options;
    const { signal } = this.#stopping;
    const answering = answers ? [answerRequests({ dataDir, runAs, signal }, (file, path) => this.archiveFile(file, path))] : [];
    this.#work = [...answering, this.#pollLoop()].map((work) => work.catch((error) => log.error({ error }, 'archive.broken_off')));
  }

  /** Makes a base backup after any running one, unless the series already has one and `isNew` is false. Resolves when it can be restored. */
  async backUp(isNew: boolean): Promise<void> {
    await this.#enqueue(async () => {
      const series = await this.#open();
      if (isNew || spansOf([series]).length === 0) await this.#makeBaseBackup(series);
      this.#problems.delete('base');
      await this.#reportStatus();
    });
  }

  /** Resolves when everything that was committed so far is in the archive. */
  async flush(): Promise<void> {
    const series = await this.#open();
    // Write something first, or Postgres would not switch to a new segment. The last segment's modification time marks the archive's end.
    await this.#sql`select pg_logical_emit_message(false, 'feitian', '')`;
    const [closed] = await this.#sql`select pg_walfile_name(pg_switch_wal() - 1) as segment`;
    await this.#untilStored(series, closed!.segment as string);
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {});
    return done;
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new Error('the archiver stops'));
    await Promise.all(this.#work);
    await this.#sql.end({ timeout: 1 });
  }

  /** Archives one WAL file. Postgres deletes the file when this returns `ok`. */
  async archiveFile(file: string, path: string): Promise<string> {
    try {
      await this.#store(file, path);
      this.#problems.delete('log');
      this.#problems.delete('look');
      await this.#reportStatus();
      return 'ok';
    } catch (error) {
      await this.#reportFailure('log', error);
      const { freeBytes } = await measureDisk(this.#options.dataDir);
      if (freeBytes >= this.#options.freeBytesMin) throw error;
      this.#hasGap = true;
      this.#options.log.error({ file }, 'archive.log_dropped');
      return 'ok';
    }
  }

  async #store(file: string, path: string): Promise<void> {
    const { store, log } = this.#options;
    let series = await this.#open();
    const known = series.log.get(file);
    if (known && !this.#hasGap) {
      // Postgres repeats a request whose answer it missed.
      if (await isSameLogFile(store, known, path)) return;
      if (this.#options.followsTimelines && (await this.#isAbandoned(file, series))) return;
      log.warn({ file, series: series.id }, 'archive.other_bytes');
    }
    if (known || this.#hasGap) series = await this.#begin();
    series.log.set(file, await storeLogFile(store, series.id, file, path));
    if (isHistory(file)) series.history = await readHistory(store, series);
    for (const check of [...this.#onStored]) check();
  }

  /**
   * Whether a segment lies on an abandoned timeline. A standby can have the start of a segment that a partitioned primary has filled and archived. No
   * restore reads either copy. Uses Postgres's own history file, because the archive may not have the newest one yet.
   */
  async #isAbandoned(file: string, { segmentBytes }: Series): Promise<boolean> {
    const directory = join(this.#options.dataDir, 'pg_wal');
    const newest = (await readdir(directory)).filter(isHistory).sort().at(-1);
    if (!isSegment(file) || newest === undefined) return false;
    return onNewestTimeline(parseHistory(newest, await readFile(join(directory, newest), 'utf8'), segmentBytes), file) !== file;
  }

  /** Returns the series that is being written. Fails when the archive or the database cannot be reached; the next file tries again. */
  async #open(): Promise<Series> {
    const { store } = this.#options;
    // The marker is created when archiving is enabled. If it is missing, this is the wrong directory: perhaps its disk is not mounted.
    const marker = await readJson(store, MARKER, markerSchema);
    if (!marker) throw new ArchiveError('NotPossible', 'the archive directory does not exist: is its disk mounted?');
    if (this.#series) return this.#series;
    this.#opening ??= this.#openFirst().finally(() => {
      this.#opening = undefined;
    });
    return await this.#opening;
  }

  async #openFirst(): Promise<Series> {
    const { store, series: id, cluster, followsTimelines } = this.#options;
    const all = (await readSeries(store)).filter((series) => series.cluster === cluster);
    const identity = await this.#databaseFacts();
    const found = all.findLast((series) => (followsTimelines ? series.system === identity.system : series.id === id));
    this.#older = all.filter((series) => series !== found);
    const isSameDatabase = found?.system === identity.system && (followsTimelines || found.timeline === identity.timeline);
    if (found && isSameDatabase) return (this.#series = found);
    if (found) this.#older.push(found);
    return await this.#begin(identity);
  }

  async #begin(given?: SeriesIdentity): Promise<Series> {
    const identity = given ?? (await this.#databaseFacts());
    const id = newSeriesId(Date.now());
    await writeSeries(this.#options.store, id, identity);
    this.#options.onSeries?.(id);
    if (this.#series) this.#older.push(this.#series);
    this.#hasGap = false;
    this.#quiet = undefined;
    this.#options.log.info({ series: id }, 'archive.series_began');
    this.#pollNow.abort(); // Poll now, to make a base backup: without one, the new series cannot be restored.
    return (this.#series = { id, ...identity, bases: [], log: new Map() });
  }

  async #databaseFacts(): Promise<SeriesIdentity> {
    return { cluster: this.#options.cluster, ...(await readDatabaseIdentity(this.#options.dataDir)) };
  }

  async #pollLoop(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      this.#pollNow = new AbortController();
      const now = AbortSignal.any([signal, this.#pollNow.signal]);
      await this.#enqueue(() => this.#poll()).catch((error) => this.#reportFailure('look', error));
      const { pollEveryMs } = this.#options;
      await delay(this.#problems.has('look') ? Math.min(pollEveryMs, POLL_RETRY_MS) : pollEveryMs, undefined, { signal: now }).catch(
        () => {},
      );
    }
  }

  async #poll(): Promise<void> {
    const series = await this.#open();
    await this.#recordIdleTime(series);
    this.#problems.delete('look');
    const newest = spansOf([series]).at(-1);
    if (!newest || newest.missing !== undefined || newest.fromMs + this.#options.baseEveryMs <= Date.now()) {
      try {
        await this.#makeBaseBackup(series);
        await this.#removeExpired();
        this.#problems.delete('base');
      } catch (error) {
        return await this.#reportFailure('base', error);
      }
    }
    await this.#reportStatus();
  }

  async #recordIdleTime(series: Series): Promise<void> {
    const atMs = Date.now();
    const [found] = await this.#sql`select pg_snapshot_xmin(now)::text as oldest, pg_snapshot_xmax(now)::text as next,
      pg_walfile_name(pg_current_wal_insert_lsn()) as segment from pg_current_snapshot() as now`;
    this.#quiet = quietSince(this.#quiet, { atMs, ...(found as { oldest: string; next: string; segment: string }) });
    if (!this.#quiet || !series.log.has(this.#quiet.segment)) return;
    series.quiet = { segment: this.#quiet.segment, untilMs: atMs };
    await writeJson(this.#options.store, `${prefixOf(series.id)}${QUIET_FILE}`, series.quiet);
  }

  async #makeBaseBackup(series: Series): Promise<void> {
    const { store, dataDir, log, databaseUrl } = this.#options;
    const startedMs = Date.now();
    const id = formatTimestamp(startedMs);
    await this.#removeUnfinished(series);
    const sql = connectForBackup(databaseUrl);
    try {
      const { endedMs, firstSegment, lastSegment, files } = await takeBaseBackup({
        sql,
        dataDir,
        store,
        prefix: `${prefixOf(series.id)}base/${id}/`,
        segmentBytes: series.segmentBytes,
        untilStored: (segment) => this.#untilStored(series, segment),
        signal: this.#stopping.signal,
      });
      series.bases = [...series.bases, { id, endedMs, firstSegment, lastSegment }];
      log.info({ series: series.id, base: id, files: files.length, ms: Date.now() - startedMs }, 'archive.base_backup');
    } finally {
      await sql.end({ timeout: 1 });
    }
  }

  async #untilStored(series: Series, segment: string): Promise<void> {
    const { signal } = this.#stopping;
    await new Promise<void>((resolve, reject) => {
      const end = (finish: () => void): void => {
        this.#onStored.delete(check);
        signal.removeEventListener('abort', check);
        finish();
      };
      const check = (): void => {
        if (signal.aborted) end(() => reject(signal.reason));
        else if (series !== this.#series) end(() => reject(new ArchiveError('NotPossible', 'a part of the log is missing')));
        else if (series.log.has(segment)) end(resolve);
      };
      this.#onStored.add(check);
      signal.addEventListener('abort', check);
      check();
    });
  }

  /** Removes the files of base backups that were interrupted. */
  async #removeUnfinished(series: Series): Promise<void> {
    const { store } = this.#options;
    const done = new Set(series.bases.map(({ id }) => id));
    for await (const { name } of store.list(`${prefixOf(series.id)}base/`))
      if (!done.has(name.split('/').at(-2)!)) await store.remove(name);
  }

  async #removeExpired(): Promise<void> {
    const { store, keepMs, log } = this.#options;
    const all = [...this.#older, this.#series!];
    const { bases, log: files } = expiredFiles(all, Date.now() - keepMs());
    for (const { series, id } of bases) for (const file of [MANIFEST, FILES]) await store.remove(`${prefixOf(series)}base/${id}/${file}`);
    for (const name of files) await store.remove(name);
    const removed = new Set(files);
    for (const series of all) {
      series.bases = series.bases.filter(({ id }) => !bases.some((base) => base.series === series.id && base.id === id));
      for (const { file, name } of [...series.log.values()]) if (removed.has(name)) series.log.delete(file);
    }
    const isEmpty = (series: Series): boolean => series.bases.length + series.log.size === 0;
    for (const { id } of this.#older.filter(isEmpty)) await removeSeries(store, id);
    this.#older = this.#older.filter((series) => !isEmpty(series));
    if (bases.length + files.length > 0) log.info({ bases: bases.length, files: files.length }, 'archive.expired');
  }

  async #reportFailure(what: ProblemKind, error: unknown): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    const message = reasonOf(error);
    const known = this.#problems.get(what);
    if (message !== known?.message) this.#options.log.error({ error, what }, 'archive.fails');
    this.#problems.set(what, { message, sinceMs: known?.sinceMs ?? Date.now(), ...(what === 'base' ? { isBase: true } : {}) });
    await this.#reportStatus();
  }

  async #reportStatus(): Promise<void> {
    const { dataDir, onStatus } = this.#options;
    const series = this.#series ? [...this.#older, this.#series] : this.#older;
    const statusFiles = await readdir(join(dataDir, 'pg_wal', 'archive_status')).catch(() => []);
    const problem = this.#problems.get('log') ?? this.#problems.get('look') ?? this.#problems.get('base');
    const spans = spansOf(series);
    const waiting = statusFiles.filter((name) => name.endsWith('.ready')).length;
    onStatus({
      // Unknown until the archive has been read. `moments` are the restorable time ranges.
      ...(this.#series ? { moments: mergeSpans(spans), baseAtMs: spans.at(-1)?.fromMs } : {}),
      waitingBytes: waiting * (this.#series?.segmentBytes ?? SEGMENT_BYTES),
      ...(problem ? { problem } : {}),
    });
  }
}
