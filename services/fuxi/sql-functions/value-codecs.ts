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
} from '../core/columns/function-values.ts';

/** Converts values of one SQL type to and from the JSON exchanged with the subprocess of a user-defined function. Callers handle null. */
export interface ValueCodec {
  write(value: DuckDBValue): unknown;
  /** @returns undefined if the value is not valid for the type */
  read(answer: unknown): DuckDBValue | undefined;
}

type CodecOf = (type: DuckDBType) => ValueCodec;

const mapDefined = <From, To>(value: From | undefined, change: (value: From) => To): To | undefined =>
  value === undefined ? undefined : change(value);
const same = (value: DuckDBValue): unknown => value;

/** Returns a function that finds the codec for a SQL type. Async because it loads DuckDB's value classes. */
export async function loadValueCodecs(): Promise<CodecOf> {
  const { DuckDBDateValue, DuckDBDecimalValue, DuckDBTimestampValue } = await import('@duckdb/node-api');
  const codecs: Readonly<Record<ValueKind, CodecOf>> = {
    text: () => ({ write: same, read: readText }),
    boolean: () => ({ write: same, read: (answer) => (typeof answer === 'boolean' ? answer : undefined) }),
    integer: (type) => ({ write: same, read: (answer) => mapDefined(readInteger(answer, String(type) === 'SMALLINT' ? 16 : 32), Number) }),
    bigint: () => ({ write: String, read: (answer) => readInteger(answer, 64) }),
    double: () => ({ write: (value) => writeDouble(value as number), read: readDouble }),
    decimal(type) {
      const { width, scale } = type as DuckDBDecimalType;
      return {
        write: String,
        read: (answer) => mapDefined(readDecimal(answer, width, scale), (value) => new DuckDBDecimalValue(value, width, scale)),
      };
    },
    date: () => ({ write: String, read: (answer) => mapDefined(readDate(answer), (days) => new DuckDBDateValue(days)) }),
    timestamp: () => ({
      // Old Python versions require all six fractional digits.
      write: (value) => String(value).replace(/\.\d+$/, (fraction) => fraction.padEnd(7, '0')),
      read: (answer) => mapDefined(readTimestamp(answer), (micros) => new DuckDBTimestampValue(micros)),
    }),
  };
  return (type) => codecs[valueKind(String(type))!](type);
}
