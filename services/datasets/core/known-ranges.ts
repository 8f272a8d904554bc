/**
 * Prunes files by the minimum and maximum of each column, which ODPS's catalogue stores as strings in DuckDB's format. They are converted to Parquet
 * statistics here, so that the code for Parquet files (`canPass`) can compare them with a query's filters.
 */
import { DAY_MICROS, microsOf } from '../../base/sql-time.ts';
import type { TableReads } from './needed-parts.ts';
import type { ValueType } from './parquet-schema.ts';
import { canPass } from './value-range.ts';

/** Value ranges of a file, by the column's name in the file. */
export type KnownRanges = ReadonlyMap<string, KnownRange>;

export interface KnownRange {
  type: string;
  min: string;
  max: string;
}

/** Whether a file may contain rows that pass all filters of at least one of the query's scans. */
export const canHaveRows = (known: KnownRanges, { filters }: TableReads): boolean =>
  filters.some((byColumn) =>
    [...byColumn].every(([name, filter]) => {
      const range = known.get(name);
      const valueType = range && storedType(range.type);
      if (!valueType) return true;
      const [min, max] = [range.min, range.max].map((text) => encodeStatistic(text, valueType));
      return !min || !max || canPass(filter, { min, max }, valueType);
    }),
  );

const SIMPLE: Readonly<Record<string, Pick<ValueType, 'type' | 'storedAs'>>> = {
  TINYINT: { type: 'BIGINT', storedAs: 'int64' },
  SMALLINT: { type: 'BIGINT', storedAs: 'int64' },
  INTEGER: { type: 'BIGINT', storedAs: 'int64' },
  BIGINT: { type: 'BIGINT', storedAs: 'int64' },
  DOUBLE: { type: 'DOUBLE', storedAs: 'double' },
  DATE: { type: 'DATE', storedAs: 'int64' },
  TIMESTAMP: { type: 'TIMESTAMP', storedAs: 'int64' },
  'TIMESTAMP WITH TIME ZONE': { type: 'TIMESTAMP WITH TIME ZONE', storedAs: 'int64' },
  VARCHAR: { type: 'VARCHAR', storedAs: 'bytes' },
};

/** Maps a DuckDB type to its Parquet representation, or to undefined if its values can't be compared. */
function storedType(type: string): ValueType | undefined {
  const [, scale] = /^DECIMAL\(\d+,(\d+)\)$/.exec(type) ?? [];
  const known = scale === undefined ? SIMPLE[type] : ({ type: 'DECIMAL', storedAs: 'int64' } as const);
  return known && { ...known, scale: Number(scale ?? 0), factor: 1 };
}

/** Encodes a value as Parquet statistics would store it. Returns undefined if that can't be done exactly. */
function encodeStatistic(text: string, { type, scale }: ValueType): Buffer | undefined {
  if (type === 'VARCHAR') return Buffer.from(text);
  const bytes = Buffer.alloc(8);
  if (type === 'DOUBLE') {
    bytes.writeDoubleLE(Number(text));
    return Number.isFinite(Number(text)) ? bytes : undefined;
  }
  const number = type === 'DATE' || type.startsWith('TIMESTAMP') ? timeOf(text, type) : unscaledDecimal(text, scale);
  if (number === undefined || BigInt.asIntN(64, number) !== number) return undefined;
  bytes.writeBigInt64LE(number);
  return bytes;
}

function unscaledDecimal(text: string, scale: number): bigint | undefined {
  const [, whole, decimals = ''] = /^(-?\d+)(?:\.(\d+))?$/.exec(text) ?? [];
  return whole !== undefined && decimals.length === scale ? BigInt(whole + decimals) : undefined;
}

/** Days since 1970 for a DATE, and otherwise microseconds. */
function timeOf(text: string, type: string): bigint | undefined {
  const micros = microsOf(text);
  return micros !== undefined && type === 'DATE' ? micros / DAY_MICROS : micros;
}
