/** A source's decimals may have more digits than DuckDB's. A mirror gives such a column the type that its present values fit exactly. */
import { quoted } from '../../base/sql-quote.ts';
import type { SourceColumn } from '../mirror-contract.ts';
import { DECIMAL_DIGITS_MAX, isNumberAsText } from './incoming-columns.ts';

/** Most columns fit this scale, so their type does not change with each new value. A product of two still has 20 digits before the point. */
const USUAL_SCALE = 9;

const decimalOf = (scale: number): string => `DECIMAL(${DECIMAL_DIGITS_MAX},${scale})`;
export const USUAL_DECIMAL = decimalOf(USUAL_SCALE);

export const needsFitting = (column: SourceColumn): boolean => isNumberAsText(column) && !column.isList;

/** What a survey has found in a column, as the server's text. All are null if it has no values. */
export interface DecimalRange {
  min: string | null;
  max: string | null;
  /** The most digits that a value needs after the point. */
  scale: string | null;
}

export interface DecimalDialect {
  scaleSql(value: string): string;
  /** Gives null for NaN and the infinities. */
  finiteSql(value: string): string;
  /** A part of a key, as people can read it. */
  shownSql(column: SourceColumn): string;
}

/** NaN and the infinities sort to the ends, and have no digits. */
const digitsOf = (bound: string | null): number => /^-?0*(\d*)(\.\d*)?$/.exec(bound ?? '0')?.[1]?.length ?? Number.POSITIVE_INFINITY;
const longestOf = ({ min, max }: DecimalRange): string | null => (digitsOf(min) > digitsOf(max) ? min : max);

/** @param mayChange the rows may differ from those of the survey, so each value is checked */
export function fitDecimal(column: SourceColumn, range: DecimalRange, mayChange: boolean): SourceColumn {
  const needed = Number(range.scale ?? 0);
  const room = DECIMAL_DIGITS_MAX - digitsOf(longestOf(range));
  if (needed > room) return { ...column, isFitted: true };
  const fitted = Math.min(room, Math.max(needed, USUAL_SCALE));
  return { ...column, isFitted: true, type: decimalOf(fitted), ...(mayChange && { scaleMax: fitted }) };
}

/** For a column that does not fit the usual decimal: the condition for the rows that cause it, and a type that holds them if they are rounded. */
export function misfitOf(
  { selectSql }: SourceColumn,
  range: DecimalRange,
  dialect: DecimalDialect,
): { filterSql: string; steadyType: string } {
  const longest = longestOf(range);
  const room = DECIMAL_DIGITS_MAX - digitsOf(longest);
  if (room >= USUAL_SCALE) return { filterSql: `${dialect.scaleSql(selectSql)} = ${Number(range.scale)}`, steadyType: USUAL_DECIMAL };
  if (!Number.isFinite(room)) return { filterSql: `${selectSql} = ${quoted(longest!)}`, steadyType: USUAL_DECIMAL };
  // MySQL would compare a quoted number as a double.
  return { filterSql: `${selectSql} = ${longest}`, steadyType: room < 0 ? 'DOUBLE' : decimalOf(room) };
}

/** The select list of a survey. It has `min<i>`, `max<i>` and `scale<i>` for the i-th column. */
export const decimalRangesSql = (columns: readonly SourceColumn[], { scaleSql, finiteSql }: DecimalDialect): string[] =>
  columns.flatMap((column, i) => {
    const value = column.nullsInvalid ? finiteSql(column.selectSql) : column.selectSql;
    return needsFitting(column) ? `min(${value}) as min${i}, max(${value}) as max${i}, max(${scaleSql(value)}) as scale${i}` : [];
  });
