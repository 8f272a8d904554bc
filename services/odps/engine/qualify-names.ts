/**
 * Applies a session's search path and temporary tables, by writing the schema in front of each table name that has none. So the rest of the engine
 * knows neither, and a view means the same tables for every reader.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import { nodesIn, quotedName } from '../../datasets/client.ts';
import type { SqlSpan } from '../core/change.ts';
import type { Edit } from '../core/edited-sql.ts';
import { parseChange } from '../core/read-change.ts';
import { readExplain } from '../core/read-explain.ts';
import { readListing } from '../core/read-listing.ts';
import { withoutStars } from '../core/rename-tables.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import { catalogueName, DEFAULT_SCHEMA, searchOrder, TEMPORARY_SCHEMA } from '../core/table-name.ts';
import { is, type PartKind, type UnqualifiedName } from '../core/token-reader.ts';
import { noSchema } from '../store/schema-store.ts';
import { cteReferences } from './cte-references.ts';
import type { QueryServices } from './open-query.ts';
import { parseQuery } from './parse-query.ts';

/** What makes a query of each kind of span that can name tables. */
const PREFIXES: Partial<Record<PartKind, string>> = { 'a query': '', 'a table': 'from ', 'a value': 'select ', 'a condition': 'select ' };

/** @param path schemas in the order of the search. Errors: UnknownTable, if a new table has no schema to go to. */
export async function qualifyNames({ database, store }: QueryServices, sql: string, path: readonly string[]): Promise<Edit[]> {
  // A name with a dot has its schema, and one with a slash is a file.
  const names = (await findUnqualified(database.connection, sql)).filter(({ name }) => !/[./\\]/.test(name));
  const searched = searchOrder(path);
  const inSchema = (schema: string, name: string): string => catalogueName(`${schema}.${name.toLowerCase()}`);
  const tables = await store.read(names.flatMap(({ name }) => searched.map((schema) => inSchema(schema, name))));
  const schemas = names.some(({ isNew }) => isNew) ? [TEMPORARY_SCHEMA, ...(await store.schemas.list()).map(({ name }) => name)] : [];
  // A name that is not found gets a schema of the path, in which the engine will not find it either.
  const fallback = path.includes(DEFAULT_SCHEMA) ? DEFAULT_SCHEMA : searched.at(-1)!;
  return names.flatMap(({ name, start, isNew }) => {
    const schema = isNew
      ? path.find((each) => schemas.includes(each))
      : (searched.find((each) => tables.some((table) => table.name === inSchema(each, name))) ?? fallback);
    if (schema === undefined) throw noSchema(path[0] ?? 'in search_path');
    return schema === DEFAULT_SCHEMA ? [] : [{ start, end: start, text: `${quotedName(schema)}.` }];
  });
}

async function findUnqualified(connection: DuckDBConnection, sql: string): Promise<UnqualifiedName[]> {
  const listing = readListing(sql);
  if (listing) {
    const [before, last] = sqlTokens(sql)
      .filter((token) => !is(token, ';'))
      .slice(-2);
    const isTable = listing.name !== '' && listing.kind !== 'function definition';
    return isTable && !is(before, '.') ? [{ name: last!.value, start: last!.start }] : [];
  }
  const { reader } = parseChange(sql) ?? {};
  const query = readExplain(sql)?.query.trimStart() ?? sql;
  if (!reader) return findInQuery(connection, '', sql, { start: sql.length - query.length, end: sql.length });
  const found = [...reader.unqualified];
  for (const { kind, span } of reader.parts) {
    const prefix = PREFIXES[kind];
    if (prefix !== undefined) found.push(...(await findInQuery(connection, prefix, sql, span)));
  }
  return found;
}

/** Finds nothing in a query with a syntax error, which the engine will report. */
async function findInQuery(connection: DuckDBConnection, prefix: string, sql: string, { start, end }: SqlSpan): Promise<UnqualifiedName[]> {
  const query = prefix + sql.slice(start, end);
  // This spares long lists of values the parser.
  if (!/from|table|desc|show|summarize|pivot/i.test(query)) return [];
  const root = (await parseQuery(connection, withoutStars(query, sqlTokens(query)))).statements?.[0]?.node;
  if (!root) return [];
  const [ctes, bytes] = [new Set(cteReferences(root)), Buffer.from(query)];
  const tables = nodesIn(root).filter((node) => node.type === 'BASE_TABLE' && !node.schema_name && !ctes.has(node));
  // The parser copies some subqueries.
  return [...new Map(tables.map((node) => [Number(node.query_location), String(node.table_name)]))].map(([offset, name]) => ({
    name,
    start: start - prefix.length + String(bytes.subarray(0, offset)).length,
  }));
}
