import { type DuckDBType, type DuckDBValue, type DuckDBValueConverter, type Json, JsonDuckDBValueConverter } from '@duckdb/node-api';

/** Inside structs and lists, integers stay JSON numbers. Only those beyond JavaScript's safe range become strings. */
const convertNested: DuckDBValueConverter<Json> = (value, type) =>
  typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : JsonDuckDBValueConverter(value, type, convertNested);

/** Converts a DuckDB value to JSON. A top-level integer wider than 32 bits becomes a string, so that it stays exact. */
export const toJsonValue = (value: DuckDBValue, type: DuckDBType): Json => JsonDuckDBValueConverter(value, type, convertNested) as Json;
