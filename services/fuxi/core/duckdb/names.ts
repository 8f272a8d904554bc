/** How the tables of a private database and those of the catalogue get each other's names. */

import type { PrivateDatabase, Relation, TableLocation } from '../../duckdb-contract.ts';
import { catalogueName, DEFAULT_SCHEMA, isDefaultSchema, isSystemSchema } from '../../duckdb-contract.ts';

/** DuckDB's default schema. */
export const MAIN = 'main';
/** The rows of the cluster's views, behind views of their names. */
export const SOURCES_SCHEMA = 'feitian_sources';
/** The rows of those views that only dbt's own connection can read (duckdb/python/views.py). */
export const VIEW_ROWS_SCHEMA = 'feitian_view_rows';

/** @returns a clause that says why the cluster can't have this schema */
export function schemaProblem(schema: string): string | undefined {
  if (isSystemSchema(schema) || [SOURCES_SCHEMA, VIEW_ROWS_SCHEMA].includes(schema)) return 'which is reserved';
  return nameProblem(schema);
}

export const nameProblem = (name: string): string | undefined =>
  /[./\\]|^$/.test(name) ? 'since a name has no dot and no slash' : undefined;

/** The schema `main` is the default one for dbt, and the task's own for other programs. */
export function catalogueNameOf({ schema: own, dbt }: PrivateDatabase, { schema, table }: Omit<TableLocation, 'database'>): string {
  const schemaForMain = dbt ? DEFAULT_SCHEMA : own;
  const inCatalogue = schema.toLowerCase() === MAIN ? schemaForMain : schema;
  return catalogueName(`${inCatalogue}.${table}`.toLowerCase());
}

/** The task's schema as `schemaOfTable` gives it. */
export const ownSchemaOf = ({ schema }: PrivateDatabase): string => (isDefaultSchema(schema) ? DEFAULT_SCHEMA : schema);

/** A statement that has created a relation fits it while this is the same. */
export const shapeOf = ({ query, columns }: Pick<Relation, 'query'> & { columns: readonly { name: string; type: string }[] }): string =>
  query ?? JSON.stringify(columns.map(({ name, type }) => [name, type]));
