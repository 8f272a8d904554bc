/**
 * Names of tables. In the catalogue, a table has one name in lower case: `sales.orders`, or only `orders` in the default schema. So the schema is what stands
 * before the first point.
 */
import type { TokenReader } from './token-reader.ts';

export const DEFAULT_SCHEMA = 'public';
/** Other engines call the default schema so. */
export const DEFAULT_NAMESPACE = 'default';
/** DuckDB and the catalogue for Postgres clients have these. */
const SYSTEM_SCHEMAS: readonly string[] = ['information_schema', 'main', 'memory', 'pg_catalog', 'system', 'temp'];

export const isDefaultSchema = (schema: string): boolean => schema === DEFAULT_SCHEMA || schema === DEFAULT_NAMESPACE;
export const isSystemSchema = (schema: string): boolean => SYSTEM_SCHEMAS.includes(schema);

export function partsOf(name: string): { schema: string; table: string } {
  const point = name.indexOf('.');
  return point < 0 ? { schema: DEFAULT_SCHEMA, table: name } : { schema: name.slice(0, point), table: name.slice(point + 1) };
}

/** @param written in lower case, with or without a schema */
export function catalogueName(written: string): string {
  const { schema, table } = partsOf(written);
  return isDefaultSchema(schema) ? table : written;
}

/** Reads `t`, `schema.t` or `database.schema.t`. There is one database, whatever a client calls it. @returns the name in the catalogue */
export const tableName = (reader: TokenReader): string => nameOfParts(readParts(reader, 3));

/** Reads the name of a table, a point and the name of a column. */
export function columnOfTable(reader: TokenReader): { table: string; column: string } {
  const parts = readParts(reader, 4);
  if (parts.length === 1) reader.expect('.');
  return { table: nameOfParts(parts.slice(0, -1)), column: parts.at(-1)! };
}

function readParts(reader: TokenReader, max: number): string[] {
  const parts = [reader.name()];
  while (parts.length < max && reader.accept('.')) parts.push(reader.name());
  return parts;
}

const nameOfParts = (parts: readonly string[]): string => catalogueName(parts.slice(-2).join('.').toLowerCase());

/** The name of a schema that people can make. */
export function schemaName(reader: TokenReader): string {
  if (/[./\\]/.test(reader.next?.value ?? '')) reader.refuse("the name of a schema can't have a point or a slash");
  if (isSystemSchema(reader.next?.value.toLowerCase() ?? '')) reader.refuse('the system has a schema of this name');
  const name = reader.name().toLowerCase();
  return isDefaultSchema(name) ? DEFAULT_SCHEMA : name;
}
