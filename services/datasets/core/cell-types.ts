/** The types of a sheet's cells. A *value cell* holds a number, a date, a time or a boolean, and all others hold text. */
import { AS_INTEGER, AS_NUMBER, BOOLEAN, DATE, DOUBLE, kindsOf, TIME, TIMESTAMP } from './value-kinds.ts';

export type CellType = 'text' | 'number' | 'date' | 'time' | 'boolean';

/** Like `kindsOf`, for a value cell. It has no spelling to preserve, so a date also fits timestamps, and a long integer doubles. */
export function valueCellKinds(bytes: Uint8Array, start: number, end: number): number {
  const kinds = kindsOf(bytes, start, end);
  if ((kinds & DATE) !== 0) return kinds | TIMESTAMP;
  if ((kinds & (AS_INTEGER | DOUBLE)) !== AS_INTEGER) return kinds;
  const digits = Buffer.from(bytes.subarray(start, end)).toString();
  return BigInt(Number(digits)) === BigInt(digits) ? kinds | DOUBLE : kinds;
}

/** The type of a value in SQL's spelling. */
export function cellTypeOf(value: string): CellType {
  const bytes = Buffer.from(value);
  const kinds = kindsOf(bytes, 0, bytes.length);
  if ((kinds & AS_NUMBER) !== 0) return 'number';
  if ((kinds & (DATE | TIMESTAMP)) !== 0) return 'date';
  if ((kinds & TIME) !== 0) return 'time';
  return (kinds & BOOLEAN) !== 0 ? 'boolean' : 'text';
}
