/** A source's decimals may have more digits than DuckDB's. A mirror gives such a column the type that its present values fit exactly. */
import { DECIMAL_DIGITS_MAX, type IncomingColumn, isNumberAsText } from './incoming-columns.ts';

/** Most columns fit this scale, so their type does not change with each new value. A product of two still has 20 digits before the point. */
const USUAL_SCALE = 9;

export const needsFitting = (column: IncomingColumn): boolean => isNumberAsText(column) && !column.isList;

/** What a survey has found in a column, as the server's text. All are null if it has no values. */
export interface DecimalRange {
  min: string | null;
  max: string | null;
  /** The most digits that a value needs after the point. */
  scale: string | null;
}

/** @param mayChange the rows may differ from those of the survey, so each value is checked */
export function fitDecimal<Column extends IncomingColumn>(column: Column, { min, max, scale }: DecimalRange, mayChange: boolean): Column {
  // NaN and the infinities sort to the ends, and have no digits.
  const digits = [min, max].map((bound) => /^-?0*(\d*)(\.\d*)?$/.exec(bound ?? '0')?.[1]?.length ?? Number.POSITIVE_INFINITY);
  const [needed, room] = [Number(scale ?? 0), DECIMAL_DIGITS_MAX - Math.max(...digits)];
  if (needed > room) return column;
  const fitted = Math.min(room, Math.max(needed, USUAL_SCALE));
  return { ...column, type: `DECIMAL(${DECIMAL_DIGITS_MAX},${fitted})`, ...(mayChange && { scaleMax: fitted }) };
}

/** Fits the columns to a row of a survey, which has `min<i>`, `max<i>` and `scale<i>` for the i-th of them. */
export const fitDecimals = <Column extends IncomingColumn>(
  columns: readonly Column[],
  row: Readonly<Record<string, string | null>>,
  mayChange: boolean,
): Column[] =>
  columns.map((column, i) =>
    needsFitting(column) ? fitDecimal(column, { min: row[`min${i}`]!, max: row[`max${i}`]!, scale: row[`scale${i}`]! }, mayChange) : column,
  );

/** The select list for `fitDecimals`. */
export const decimalRangesSql = (columns: readonly IncomingColumn[], scaleSql: (value: string) => string): string[] =>
  columns.flatMap((column, i) => {
    const value = column.selectSql;
    return needsFitting(column) ? `min(${value}) as min${i}, max(${value}) as max${i}, max(${scaleSql(value)}) as scale${i}` : [];
  });
