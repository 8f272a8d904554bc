import { DuckDBDateValue, type DuckDBIntervalValue, DuckDBTimestampValue } from '@duckdb/node-api';
import { timeText } from '../value-text.ts';

/** Postgres counts days and microseconds from 2000-01-01, the engine (DuckDB) from 1970-01-01. */
export const EPOCH_DAYS = 10_957;
export const EPOCH_MICROS = 946_684_800_000_000n;

/** The engine writes `0044-03-15 (BC) 10:00:00`, Postgres `0044-03-15 10:00:00 BC`. */
export function formatTime(text: string): string {
  return text.includes(' (BC)') ? `${text.replace(' (BC)', '')} BC` : text;
}

/** `days`: since 1970-01-01. */
export const formatDate = (days: number): string => formatTime(timeText(new DuckDBDateValue(days)));

/** In UTC. */
export const formatTimestamp = (micros: bigint): string => formatTime(timeText(new DuckDBTimestampValue(micros)));

/** Converts a time with BC, AM, PM or an offset of one digit to the engine's format. */
export const parseTime = (text: string): string =>
  text
    .replace(/^(\S+)(.*) BC$/, '$1 (BC)$2')
    .replace(/(?<=:[\d.]+[-+])\d$/, '0$&')
    .replace(/(?<=^| )(0?\d|1[0-2])(:[\d:.]+) ?(?:(P)|A)M$/i, (_, hour, rest, isPm) => `${(hour % 12) + (isPm ? 12 : 0)}${rest}`);

/** Formats an interval as Postgres does: `1 year -2 mons +3 days 04:05:06.7`. */
export function formatInterval({ months, days, micros }: Pick<DuckDBIntervalValue, 'months' | 'days' | 'micros'>): string {
  const parts: string[] = [];
  let wasNegative = false;
  const add = (count: number, unit: string): void => {
    if (count === 0) return;
    parts.push(`${wasNegative && count > 0 ? '+' : ''}${count} ${unit}${count === 1 ? '' : 's'}`);
    wasNegative = count < 0;
  };
  add(Math.trunc(months / 12), 'year');
  add(months % 12, 'mon');
  add(days, 'day');
  if (micros !== 0n || parts.length === 0) {
    const sign = micros < 0n ? '-' : wasNegative ? '+' : '';
    parts.push(sign + formatClock(micros < 0n ? -micros : micros));
  }
  return parts.join(' ');
}

function formatClock(micros: bigint): string {
  const two = (value: bigint): string => String(value).padStart(2, '0');
  const seconds = micros / 1_000_000n;
  const fraction = String(micros % 1_000_000n)
    .padStart(6, '0')
    .replace(/0+$/, '');
  return `${two(seconds / 3600n)}:${two((seconds / 60n) % 60n)}:${two(seconds % 60n)}${fraction && `.${fraction}`}`;
}
