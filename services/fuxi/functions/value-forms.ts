import type { DuckDBDecimalType, DuckDBType, DuckDBValue } from '@duckdb/node-api';
import {
  readDate,
  readDecimal,
  readDouble,
  readInteger,
  readText,
  readTimestamp,
  type ValueKind,
  valueKind,
  writeDouble,
} from '../core/function-values.ts';

/** Converts values of one SQL type to and from the JSON exchanged with a function's subprocess. Callers handle null. */
export interface ValueForm {
  write(value: DuckDBValue): unknown;
  /** @returns undefined if the value is not valid for the type */
  read(answer: unknown): DuckDBValue | undefined;
}

type FormOf = (type: DuckDBType) => ValueForm;

const defined = <From, To>(value: From | undefined, change: (value: From) => To): To | undefined =>
  value === undefined ? undefined : change(value);
const same = (value: DuckDBValue): unknown => value;

/** Returns the codec lookup. Async because it loads DuckDB's value classes. */
export async function valueForms(): Promise<FormOf> {
  const { DuckDBDateValue, DuckDBDecimalValue, DuckDBTimestampValue } = await import('@duckdb/node-api');
  const forms: Readonly<Record<ValueKind, FormOf>> = {
    text: () => ({ write: same, read: readText }),
    boolean: () => ({ write: same, read: (answer) => (typeof answer === 'boolean' ? answer : undefined) }),
    integer: (type) => ({ write: same, read: (answer) => defined(readInteger(answer, String(type) === 'SMALLINT' ? 16 : 32), Number) }),
    bigint: () => ({ write: String, read: (answer) => readInteger(answer, 64) }),
    double: () => ({ write: (value) => writeDouble(value as number), read: readDouble }),
    decimal(type) {
      const { width, scale } = type as DuckDBDecimalType;
      return {
        write: String,
        read: (answer) => defined(readDecimal(answer, width, scale), (value) => new DuckDBDecimalValue(value, width, scale)),
      };
    },
    date: () => ({ write: String, read: (answer) => defined(readDate(answer), (days) => new DuckDBDateValue(days)) }),
    timestamp: () => ({
      // Old Python versions require all six fractional digits.
      write: (value) => String(value).replace(/\.\d+$/, (fraction) => fraction.padEnd(7, '0')),
      read: (answer) => defined(readTimestamp(answer), (micros) => new DuckDBTimestampValue(micros)),
    }),
  };
  return (type) => forms[valueKind(String(type))!](type);
}
