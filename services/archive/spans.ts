/**
 * Computes which points in time an archive can restore, and from which files. A restore needs a base backup and the WAL (`log`) from there on. So
 * each base backup starts a *span* of restorable time, from the end of the backup to the first gap in the WAL. A *series* is what one database wrote
 * during a period of uninterrupted archiving; the WAL of one series cannot continue another. Within a series, a span follows the newest timeline
 * (timelines.ts).
 */
import { formatTime } from '../base/units.ts';
import { ArchiveError } from './contract.ts';
import { isSegment, nextSegment } from './log-names.ts';
import { type History, onNewestTimeline } from './timelines.ts';

export interface BaseBackup {
  id: string;
  /** When the backup ended, by the database's clock: the earliest point in time that it can restore. */
  endedMs: number;
  /** The range of WAL segments needed to make the backup consistent. */
  firstSegment: string;
  lastSegment: string;
}

export interface LogFile {
  /** `file` is the WAL file's name in `pg_wal`; `name` is its name in the store. */
  file: string;
  /** When Postgres last wrote to the file. Everything that was committed before is in this file or in earlier ones. */
  writtenMs: number;
  name: string;
}

export interface Series {
  /** Starts with the creation time, so ids sort by age. */
  id: string;
  cluster: string;
  segmentBytes: number;
  bases: readonly BaseBackup[];
  log: ReadonlyMap<string, LogFile>;
  /** History of the newest timeline, if the series has its history file. */
  history?: History;
  /** Nothing was committed between the end of `segment` and `untilMs`. */
  quiet?: { segment: string; untilMs: number };
}

/** A time range that can be restored from one base backup. */
export interface Span {
  series: Series;
  base: BaseBackup;
  fromMs: number;
  toMs: number;
  segments: readonly LogFile[];
  /** The first missing WAL segment, if later ones exist. */
  missing?: string;
}

/** The spans of all base backups that have the WAL to become consistent, oldest first. */
export function spansOf(series: readonly Series[]): Span[] {
  const spans = series.flatMap((each) => each.bases.map((base) => spanOf(each, base)));
  return spans.filter((span) => span !== undefined).sort((a, b) => a.fromMs - b.fromMs);
}

function spanOf(series: Series, base: BaseBackup): Span | undefined {
  const isAbandoned = (segment: string): boolean => onNewestTimeline(series.history, segment) !== segment;
  if (isAbandoned(base.lastSegment)) return undefined;
  const segments: LogFile[] = [];
  let segment = base.firstSegment;
  for (let found = series.log.get(segment); found; found = series.log.get(segment)) {
    segments.push(found);
    segment = onNewestTimeline(series.history, nextSegment(segment, series.segmentBytes));
  }
  const last = segments.at(-1);
  if (!last || last.file < base.lastSegment) return undefined;
  const { quiet } = series;
  const quietMs = quiet && quiet.segment <= last.file && !isAbandoned(quiet.segment) ? quiet.untilMs : 0;
  const toMs = Math.max(base.endedMs, last.writtenMs, quietMs);
  const hasLaterSegments = [...series.log.keys()].some((file) => isSegment(file) && file > segment);
  return { series, base, fromMs: base.endedMs, toMs, segments, ...(hasLaterSegments ? { missing: segment } : {}) };
}

/** The span to restore a point in time from: the newest one, which needs the least WAL. Errors: NoMoment, listing the restorable ranges. */
export function spanFor(series: readonly Series[], pointInTime: number | 'latest', formatMs = formatTime): Span {
  const spans = spansOf(series);
  if (spans.length === 0) throw new ArchiveError('NoMoment', 'the archive has no complete base backup yet, so nothing can be restored');
  if (pointInTime === 'latest') return spans.reduce((best, span) => (span.toMs >= best.toMs ? span : best));
  const found = spans.findLast(({ fromMs, toMs }) => fromMs <= pointInTime && pointInTime <= toMs);
  if (found) return found;
  const missing = spans.findLast(({ fromMs }) => fromMs <= pointInTime)?.missing;
  const why = missing === undefined ? '' : `: the log file ${missing} is missing`;
  throw new ArchiveError(
    'NoMoment',
    `${formatMs(pointInTime)} cannot be restored${why}. The archive has ${describeRanges(mergeSpans(spans), formatMs)}`,
  );
}

/** Merges overlapping spans into continuous time ranges. */
export function mergeSpans(spans: readonly Pick<Span, 'fromMs' | 'toMs'>[]): { fromMs: number; toMs: number }[] {
  const result: { fromMs: number; toMs: number }[] = [];
  for (const { fromMs, toMs } of spans) {
    const last = result.at(-1);
    if (last && fromMs <= last.toMs) last.toMs = Math.max(last.toMs, toMs);
    else result.push({ fromMs, toMs });
  }
  return result;
}

export function describeRanges(ranges: readonly { fromMs: number; toMs: number }[], formatMs = formatTime): string {
  return ranges.map(({ fromMs, toMs }) => `${formatMs(fromMs)} to ${formatMs(toMs)}`).join(' and ');
}

/**
 * The base backups and WAL files that can be deleted while every point in time since `sinceMs` stays restorable. A base backup is needed until a
 * newer one has ended before `sinceMs`. The series of the newest complete base backup is never deleted.
 */
export function expiredFiles(series: readonly Series[], sinceMs: number): { bases: { series: string; id: string }[]; log: string[] } {
  const spans = spansOf(series);
  const newest = spans.at(-1)?.series.id ?? '';
  const bases: { series: string; id: string }[] = [];
  const log: string[] = [];
  for (const each of series) {
    const seriesSpans = spans.filter((span) => span.series === each);
    const isSeriesExpired = each.id < newest && seriesSpans.every(({ toMs }) => toMs < sinceMs);
    const oldest = seriesSpans.findLast(({ fromMs }) => fromMs <= sinceMs);
    if (!isSeriesExpired && !oldest) continue;
    const isNeeded = (base: BaseBackup): boolean => !isSeriesExpired && base.endedMs >= oldest!.fromMs;
    bases.push(...each.bases.filter((base) => !isNeeded(base)).map(({ id }) => ({ series: each.id, id })));
    const files = [...each.log.values()].filter(({ file }) => isSeriesExpired || (isSegment(file) && file < oldest!.base.firstSegment));
    log.push(...files.map(({ name }) => name));
  }
  return { bases, log };
}
