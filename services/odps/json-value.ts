import {
  type DuckDBType,
  type DuckDBValue,
  type DuckDBValueConverter,
  DuckDBTypeId as Id,
  type Json,
  JsonDuckDBValueConverter,
} from '@duckdb/node-api';
import { SqlError } from './contract.ts';
import { bytesText, hasBytes, shortestFloat, type Ticks, timeText } from './value-text.ts';

const TIMES = [Id.DATE, Id.TIMESTAMP, Id.TIMESTAMP_S, Id.TIMESTAMP_MS, Id.TIMESTAMP_NS, Id.TIMESTAMP_TZ];

/** Inside structs and lists, integers stay JSON numbers. Only those beyond JavaScript's safe range become strings. */
const convertNested: DuckDBValueConverter<Json> = (value, type) =>
  typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : toJsonValue(value, type);

/** Converts a DuckDB value to JSON. A top-level integer wider than 32 bits becomes a string, so that it stays exact. Errors: InvalidSql. */
export function toJsonValue(value: DuckDBValue, type: DuckDBType): Json {
  if (value === null) return null;
  if (TIMES.includes(type.typeId)) return timeText(value as Ticks);
  if (hasBytes(value)) return bytesText(value.bytes);
  // The library keeps the fields in a plain object, which loses this one.
  if (type.typeId === Id.STRUCT && type.entryNames.includes('__proto__'))
    throw new SqlError('InvalidSql', "a struct with the field __proto__ can't be shown; cast it to JSON");
  const exact = type.typeId === Id.FLOAT ? shortestFloat(value as number) : value;
  return JsonDuckDBValueConverter(exact, type, convertNested) as Json;
}
