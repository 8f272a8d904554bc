/** The views of `information_schema` and `pg_catalog` in a query. DuckDB has its own, which know none of the cluster's tables. */
import { SqlError } from '../contract.ts';

export const CATALOGUE_SCHEMAS: readonly string[] = ['pg_catalog', 'information_schema'];

/** No task or table has a slash in its name. */
const PREFIX = 'catalogue/';

/** The identifier under which a query reads a view such as `information_schema.columns`. */
export const catalogueIdentifier = (view: string): string => PREFIX + view;
export const isCatalogueIdentifier = (name: string): boolean => name.startsWith(PREFIX);

const LISTS_OF_POSTGRES = /^pg_(attribute|class|description|namespace|tables|views)$/;
const LISTS_OF_DUCKDB = /^(duckdb_(columns|schemas|tables|views)|sqlite_(master|schema))$/;

/** For a name that is no table. Errors: InvalidSql if DuckDB would answer with a list that lacks the cluster's tables. */
export function refuseEmptyList(name: string): void {
  if (!LISTS_OF_POSTGRES.test(name) && !LISTS_OF_DUCKDB.test(name)) return;
  const advice = LISTS_OF_POSTGRES.test(name) ? `pg_catalog.${name}` : 'information_schema';
  throw new SqlError('InvalidSql', `${name} does not list the cluster's tables here; use ${advice}`);
}
