/** The WAL archive of the OTS tables' database. A span is a base backup with the WAL after it; a series is a period of gapless archiving. */
import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { mergeSpans, readSeries, type Span, spanFor, spansOf } from '../../archive/client.ts';
import { ArchiveError } from '../../archive/contract.ts';
import type { BackupStore } from '../../backup/contract.ts';
import { openDatabase, rows } from '../../base/database.ts';

export interface TableArchive {
  readonly store: BackupStore;
  /** `cluster` is the name under which the database is archived, since others may share the store. `keepMs` is the retention period. */
  readonly cluster: string;
  readonly keepMs: number;
  /** A superuser's URL for the tables' database. */
  readonly adminUrl: string;
  /** The command that makes the archive keep this many days. */
  keepCommand(days: number): string;
}

/** A point in time, with the files to restore it from. The archive keeps growing, so they are pinned: every replay then ends at the same commit. */
export interface RestorePoint {
  readonly ms: number;
  /** If true, the restore point is the end of `lastSegment`, and `ms` is only approximate. */
  readonly isLatest: boolean;
  readonly series: string;
  readonly base: string;
  readonly lastSegment: string;
}

/** Short, because a client is waiting. Archiving a WAL file usually takes less than a second. */
const FLUSH = { msMax: 15_000, everyMs: 100 };

const inUtc = (ms: number): string => new Date(ms).toISOString();

const seriesOf = async ({ store, cluster }: TableArchive) => (await readSeries(store)).filter((each) => each.cluster === cluster);

/** The newest gapless range of restorable time. Undefined before the first base backup. */
export const newestRestorableRange = async (archive: TableArchive): Promise<{ fromMs: number; toMs: number } | undefined> =>
  mergeSpans(spansOf(await seriesOf(archive))).at(-1);

/** Makes Postgres archive its newest WAL now, rather than within a minute. @returns whether all commits so far are in the archive */
export async function flushArchive(archive: TableArchive): Promise<boolean> {
  const { db, close } = openDatabase(archive.adminUrl, { connectionsMax: 1 });
  const closeSegment = async (): Promise<string> => {
    // Without a write, Postgres would not switch the segment.
    await db.execute(sql`select pg_logical_emit_message(false, 'feitian', '')`);
    return (await rows<{ segment: string }>(db, sql`select pg_walfile_name(pg_switch_wal() - 1) as segment`))[0]!.segment;
  };
  const segment = await closeSegment().finally(close);
  for (const untilMs = performance.now() + FLUSH.msMax; performance.now() < untilMs; await delay(FLUSH.everyMs)) {
    const newest = spansOf(await seriesOf(archive)).at(-1);
    if (newest?.segments.some(({ file }) => file === segment)) return true;
  }
  return false;
}

/** Chooses the files for a restore to the time `wanted`, which must not be in the future. Errors: NoMoment, listing the restorable ranges. */
export async function pinRestorePoint(archive: TableArchive, wanted: number | 'latest'): Promise<RestorePoint> {
  const isLatest = wanted === 'latest';
  const isBeyond = isLatest || wanted > ((await newestRestorableRange(archive))?.toMs ?? Number.POSITIVE_INFINITY);
  const isFlushed = isBeyond && (await flushArchive(archive));
  // A file's modification time lags the clock by some milliseconds, so a very recent time may seem to be missing even after a flush.
  const series = await seriesOf(archive);
  const isAtEnd = isLatest || (isFlushed && wanted > spanFor(series, 'latest').toMs);
  const span = spanFor(series, isAtEnd ? 'latest' : wanted, inUtc);
  const ms = isLatest ? span.toMs : wanted;
  return { ms, isLatest, series: span.series.id, base: span.base.id, lastSegment: span.segments.at(-1)!.file };
}

/** The base backup and WAL files that a restore point has pinned. Errors: NoMoment. */
export async function pinnedSpanOf(archive: TableArchive, { ms, series, base, lastSegment }: RestorePoint): Promise<Span> {
  const span = spansOf(await seriesOf(archive)).find((each) => each.series.id === series && each.base.id === base);
  const count = (span?.segments.findIndex(({ file }) => file === lastSegment) ?? -1) + 1;
  if (!span || count === 0) throw new ArchiveError('NoMoment', `${archive.store.location} no longer has all files for ${inUtc(ms)}`);
  return { ...span, segments: span.segments.slice(0, count) };
}
