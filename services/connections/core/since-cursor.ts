/**
 * The cursor of `since`. A row gets its time when it is written, but becomes visible when its transaction commits. So the largest time that a run has
 * seen is no safe cursor. The start of the oldest open transaction is safe, if it is found before the snapshot: each row that the snapshot lacks is
 * written by a transaction that was open then, or began later.
 */
import { quotedName } from '../../base/sql-quote.ts';
import { HOUR_MS } from '../../base/units.ts';
import { ConnectionError } from '../contract.ts';
import { KEPT_ROWS_ADVICE } from '../keys-contract.ts';
import { findColumn } from './database-names.ts';
import { type IncomingColumn, TIMESTAMPTZ } from './incoming-columns.ts';

/** A server reads its clock shortly before it lists a transaction as open. */
const MARGIN_MS = 1_000;
/** No time zone is further behind UTC. */
const ANY_ZONE_MS = 12 * HOUR_MS;
/** Keeps a cursor below its limit of 64 KiB. Further partitions count as new in each run. */
const PARTITIONS_MAX = 5_000;

/** Each of these can bring rows with old times. A cursor has their hashes in this order. */
const CHANGES = {
  source: 'the source or its columns have changed',
  server: 'the server has failed over, or was restored or replaced',
  settings: "the server's time zone or the user's settings have changed",
  policies: "the source's row security has changed for the role",
  privileges: "the user's privileges have changed",
  definitions: 'a view or function of the source has changed',
  tables: 'a table of the source was replaced, truncated, altered or rewritten',
  labels: 'the labels of an enum have changed',
  database: 'the database was restored, or replaced by another one',
};
/** The cursors of release 0.4 have the hashes of this many aspects. They go on, and get the later ones with their next run. */
const ASPECTS_MIN = 8;
export type Aspect = keyof typeof CHANGES;
export const ASPECTS = Object.keys(CHANGES) as Aspect[];

export interface SourceIdentity {
  /** One for each aspect. */
  hashes: string[];
  /** Partitions come and go, so the driver judges the new ones. */
  partitions?: string[];
  /** Why a change could go unnoticed. */
  blindSpot?: string | undefined;
}

/** What a server tells about the rows that may still appear. Times are by its clock. */
export interface Horizon {
  nowMs: number;
  /** No such row is older. Undefined if they can be of any age. */
  oldestMs: number | undefined;
  /** Why they may be older nevertheless, as sentences. */
  doubt: string | undefined;
}

export interface CursorStep {
  /** Where this run begins, as a UTC timestamp without a zone. Undefined if it reads all rows. */
  from: string | undefined;
  /** The column may have the local times of the server, which can be before `from`. */
  mayBeLocal: boolean;
  cursor: string;
  /** The partitions that the previous run has seen. */
  knownPartitions: Set<string>;
  notes: string[];
  warnings: string[];
}

export function sinceColumn(columns: readonly IncomingColumn[], since: string): IncomingColumn {
  const column = findColumn(columns, since);
  const subject = `"since" names the column ${quotedName(since)}`;
  if (!column)
    throw new ConnectionError('Refused', `${subject}, which the source lacks; it has ${columns.map(({ name }) => name).join(', ')}`);
  if (column.isList || !/^(DATE|TIMESTAMP)/.test(column.type))
    throw new ConnectionError(
      'Refused',
      `${subject} of type ${column.sourceType}, which would lose rows that commit late; name a timestamp that every change sets, or remove "since"`,
    );
  return column;
}

/** A copy can lag by any time, so its cursor doesn't pass `latestMs`, the time of its latest row. */
export const horizonOfCopy = ({ nowMs, oldestMs }: Horizon, latestMs: number | undefined): Horizon => ({
  nowMs,
  oldestMs: oldestMs === undefined || latestMs === undefined ? undefined : Math.min(oldestMs, latestMs),
  doubt: "The source is a replica or another copy, which can't tell the open transactions of its origin.",
});

const fullReadNote = (reason: string): string => `All rows are read, because ${reason}.`;

export const changedSourceWarning = (change: string): string => `${fullReadNote(change)} ${KEPT_ROWS_ADVICE}`;

export function stepCursor(
  previous: string | undefined,
  { hashes, partitions = [], blindSpot }: SourceIdentity,
  { nowMs, oldestMs, doubt }: Horizon,
  column: IncomingColumn,
  overlapMs: number | undefined,
): CursorStep {
  const identity = [hashes.join('.'), ...partitions.slice(0, PARTITIONS_MAX)].join(' ');
  const [time = '', certainty, previousHashes, ...knownPartitions] = previous?.split(' ') ?? [];
  const previousMs = Date.parse(time);
  const clock = previousMs > nowMs ? "the server's clock is before the cursor" : undefined;
  const before = previousHashes?.split('.') ?? hashes;
  const release =
    before.length >= ASPECTS_MIN && before.length <= hashes.length
      ? undefined
      : 'the cursor is from another release, which checks the source differently';
  const change = release ? undefined : Object.values(CHANGES).find((_, i) => i < before.length && before[i] !== hashes[i]);
  const reason = blindSpot ?? release ?? clock;
  const warnings = change ? [changedSourceWarning(change)] : [];
  const notes = [...warnings, ...(reason ? [fullReadNote(reason)] : [])];
  const isValid = !change && !reason && previousMs <= nowMs;

  const hasZone = column.type === TIMESTAMPTZ;
  if (!hasZone && overlapMs === undefined)
    notes.push(
      `The column ${quotedName(column.name)} has no time zone, so runs overlap by 12 hours. If it is in UTC or the server's zone, set a shorter "overlap".`,
    );
  const defaultOverlapMs = (certainty === 'exact' ? 0 : HOUR_MS) + (hasZone ? 0 : ANY_ZONE_MS);
  const from = isValid ? wholeSeconds(previousMs - MARGIN_MS - (overlapMs ?? defaultOverlapMs)) : undefined;
  const step = { from, mayBeLocal: !hasZone && overlapMs !== undefined, knownPartitions: new Set(knownPartitions), notes, warnings };

  if (oldestMs === undefined) {
    notes.push('The cursor does not advance, because the source has a prepared transaction or is an empty copy.');
    return { ...step, cursor: isValid ? previous! : `start exact ${identity}` };
  }
  const overlap = overlapMs === undefined ? 'an overlap of 1 hour' : 'the given overlap';
  const doubts = doubt && !blindSpot ? [`${doubt} The next run uses ${overlap}, and misses rows that commit later than that.`] : [];
  notes.push(...doubts);
  warnings.push(...doubts);
  return { ...step, cursor: `${new Date(oldestMs).toISOString()} ${doubt ? 'estimated' : 'exact'} ${identity}` };
}

/** Rounds down, as a column of low precision may. */
const wholeSeconds = (ms: number): string | undefined => (ms > 0 ? new Date(ms).toISOString().slice(0, 19).replace('T', ' ') : undefined);

/** A row without a time may have changed at any time, so each run reads it. */
export const sinceFilterSql = ({ type }: IncomingColumn, nameSql: string, fromSql: string): string =>
  `(${nameSql} >= ${type === 'DATE' ? `cast(${fromSql} as date)` : fromSql} or ${nameSql} is null)`;
