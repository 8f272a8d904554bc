/** Summarises the statistics in a Parquet footer by top-level column. */

import type { IsoTimes, RegionalDates, TableColumn } from '../contract.ts';
import { addBounds } from './dates-in-bounds.ts';
import { type ColumnChunk, type ParquetFooter, readRowGroup } from './parquet-footer.ts';
import type { IntegerEncoding, ParquetColumn, ValueType } from './parquet-schema.ts';

export interface ColumnStatistics {
  /** No leaf of the column has a value. A list or struct may still be more than null. */
  hasOnlyNulls: boolean;
  /** The writer has counted no null in any leaf. */
  hasNoNulls: boolean;
  /** Whether each leaf has a value. */
  filledLeaves: boolean[];
  /** Every value is the number 0, as a sum or count over no rows is. */
  hasOnlyZeros: boolean;
  /** The least or greatest value, if it is text such as `99,25`. */
  regionalNumber?: string | undefined;
  /** Set if the least and the greatest text are dates such as `1/14/2026`. */
  dates?: RegionalDates | undefined;
  nestedDates?: TableColumn['nestedDates'];
  /** Set if the least or the greatest text is an ISO time. */
  times?: IsoTimes | undefined;
  /** The largest absolute value of the column's integers, decimals and timestamps. Infinite if the writer did not record it. */
  magnitude: number;
}

export function columnStatistics(footer: ParquetFooter): { rows: number; columns: Map<string, ColumnStatistics> } {
  const columns = new Map<string, ColumnStatistics>(
    footer.columns.map(({ name }) => [name, { hasOnlyNulls: true, hasNoNulls: true, filledLeaves: [], hasOnlyZeros: true, magnitude: 0 }]),
  );
  const leafIndexes = footer.columns.map(({ name }) => columns.get(name)!.filledLeaves.push(false) - 1);
  let rows = 0;
  for (const span of footer.groups) {
    const group = readRowGroup(footer.description, span);
    rows += group.rows;
    for (const [i, { name, integers, values, textKey }] of footer.columns.entries()) {
      const chunk = group.chunks[i]!;
      const column = columns.get(name)!;
      column.hasNoNulls &&= group.rows === 0 || chunk.nulls === 0;
      if (group.rows === 0 || hasOnlyNulls(chunk, group.rows)) continue;
      column.hasOnlyNulls = false;
      column.filledLeaves[leafIndexes[i]!] = true;
      const bounds = [chunk.min, chunk.max];
      column.hasOnlyZeros &&=
        ['BIGINT', 'DECIMAL', 'DOUBLE'].includes(values?.type ?? '') && bounds.every((bound) => isZero(bound, values!));
      if (values?.type === 'VARCHAR' && bounds.every((bound) => /^-?\d[\d.,' ]*$/.test(String(bound))))
        column.regionalNumber ??= bounds.map(String).find((text) => /^[^,]*,\d+$/.test(text));
      if (values?.type === 'VARCHAR') Object.assign(column, addBounds(column, bounds.map(String)));
      if (textKey) addNestedBounds(column, textKey, bounds.map(String));
      if (integers) column.magnitude = Math.max(column.magnitude, magnitudeOf(chunk.min, integers), magnitudeOf(chunk.max, integers));
    }
  }
  return { rows, columns };
}

function addNestedBounds(column: ColumnStatistics, key: NonNullable<ParquetColumn['textKey']>, bounds: readonly string[]): void {
  const { dates, times } = addBounds({ times: column.times }, bounds);
  const { nestedDates = [] } = column;
  column.times = times;
  if (dates && !nestedDates.some(({ name }) => name === key.name)) column.nestedDates = [...nestedDates, { ...key, ...dates }];
}

const hasOnlyNulls = ({ nulls = -1, min, max }: ColumnChunk, rows: number): boolean => nulls >= rows && !min && !max;

const isZero = (bound: Buffer | undefined, { storedAs }: ValueType): boolean =>
  Boolean(bound?.length) && (storedAs === 'double' ? bound!.readDoubleLE() === 0 : bound!.every((byte) => byte === 0));

function magnitudeOf(bound: Buffer | undefined, { encoding, scale }: IntegerEncoding): number {
  if (!bound?.length) return Number.POSITIVE_INFINITY;
  const bigEndian = encoding === 'big-endian' ? bound : Buffer.from(bound).reverse();
  const bits = BigInt(`0x${bigEndian.toString('hex')}`);
  return Math.abs(Number(encoding === 'unsigned' ? bits : BigInt.asIntN(8 * bound.length, bits))) / 10 ** scale;
}
