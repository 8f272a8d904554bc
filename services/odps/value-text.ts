/** The text of values that DuckDB's library for Node prints otherwise than DuckDB does. */
import { DuckDBBlobValue, DuckDBDateValue, DuckDBGeometryValue, type DuckDBValue } from '@duckdb/node-api';

/** This number of days, and its negative, stand for infinity and -infinity. */
export const DAYS_MAX = 2 ** 31 - 1;
const TICKS_MAX = 2n ** 63n - 1n;

/** The engine's time values, whose unit depends on the type. */
export type Ticks = { micros: bigint } | { seconds: bigint } | { millis: bigint } | { nanos: bigint };

/** The largest number and its negative stand for infinity, whatever the unit. */
export const isInfinite = (ticks: bigint): boolean => ticks === TICKS_MAX || ticks === -TICKS_MAX;

/** For a date or a timestamp. The library takes most infinities for days, and has a year 0. */
export function timeText(value: DuckDBDateValue | Ticks): string {
  const count = countOf(value);
  const isEndless = value instanceof DuckDBDateValue ? Math.abs(value.days) >= DAYS_MAX : isInfinite(count);
  if (isEndless) return count > 0 ? 'infinity' : '-infinity';
  return String(value).replace(/^0000(-\d\d-\d\d)/, '0001$1 (BC)');
}

function countOf(value: DuckDBDateValue | Ticks): bigint {
  if ('days' in value) return BigInt(value.days);
  if ('micros' in value) return value.micros;
  if ('seconds' in value) return value.seconds;
  return 'millis' in value ? value.millis : value.nanos;
}

export const hasBytes = (value: DuckDBValue): value is DuckDBBlobValue | DuckDBGeometryValue =>
  value instanceof DuckDBBlobValue || value instanceof DuckDBGeometryValue;

/** The library does not escape a backslash, so that two values could have one text. */
export const bytesText = (bytes: Uint8Array): string =>
  Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^ -~]|["'\\]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);

/** The number with the fewest digits that is the same 4-byte float. */
export function shortestFloat(value: number): number {
  if (!Number.isFinite(value) || value === 0) return value;
  for (let digits = 6; digits < 9; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return rounded;
  }
  return Number(value.toPrecision(9));
}
