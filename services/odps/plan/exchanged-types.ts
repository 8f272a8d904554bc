import { CannotSplit } from './cannot-split.ts';
import type { SelectItem } from './rows.ts';

/** Stages exchange rows as Parquet. Maps the types that it changes (128-bit integers to DOUBLE, intervals to ms) to safe substitutes. */
const CHANGED_IN_PARQUET: Readonly<Record<string, string>> = {
  '"NULL"': 'INTEGER',
  HUGEINT: 'VARCHAR',
  UHUGEINT: 'VARCHAR',
  INTERVAL: 'VARCHAR',
  TIMESTAMP_S: 'TIMESTAMP',
  TIMESTAMP_MS: 'TIMESTAMP',
};
const CHANGED_WHEN_NESTED = /\b(U?HUGEINT|INTERVAL|TIMESTAMP_M?S)\b|"NULL"/;

/** @returns the type in which a column is shuffled between stages */
export function exchangedType(type: string): string {
  const exchanged = CHANGED_IN_PARQUET[type] ?? type;
  if (CHANGED_WHEN_NESTED.test(exchanged.replace(/"(?:[^"]|"")*"/g, '')))
    throw new CannotSplit(`it would send values of the type ${type} between instances`);
  return exchanged;
}

export const castTo = ({ sql, type }: SelectItem, other: string): SelectItem =>
  type === other ? { sql, type } : { sql: `cast(${sql} as ${other})`, type: other };

/** Intervals can't be partition keys: one month equals 30 days, but their text differs. */
export const canDecidePartition = (type: string): boolean => type !== 'INTERVAL';
