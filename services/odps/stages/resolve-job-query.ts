/** Resolves the SQL tables, views and functions of a job's task, when that task is planned. The caller checks the rights. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { calledFunctions, isRepeatable, nodesIn } from '../../datasets/client.ts';
import type { SqlView } from '../../datasets/contract.ts';
import type { TableSelection } from '../../fuxi/inputs-contract.ts';
import type { ColumnCondition, QueryNames, ResolvedQuery } from '../../fuxi/tables-contract.ts';
import { SqlError } from '../contract.ts';
import { CATALOGUE_SCHEMAS, catalogueIdentifier } from '../core/catalogue-names.ts';
import { EditedSql } from '../core/edited-sql.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import { catalogueName, functionLocation, jobTableName } from '../core/table-name.ts';
import { is } from '../core/token-reader.ts';
import { type CatalogueReader, catalogueView, type ListedCatalogue } from '../engine/catalogue-view.ts';
import { tableReferences } from '../engine/cte-references.ts';
import { nameCatalogueViews } from '../engine/name-catalogue-views.ts';
import { evaluateAtClause } from '../engine/named-states.ts';
import { parseQuery } from '../engine/parse-query.ts';
import { builtInFunctionEdits, type NameCatalogue, resolveNames } from '../engine/resolve-names.ts';
import { functionText, storedRows } from '../loads/table-rows.ts';
import { parseJobQuery } from './name-job-tables.ts';
import { asFilters } from './table-conditions.ts';
import { viewConditions } from './view-conditions.ts';

/** No task or table has a slash in its name. */
const PREFIX = 'table/';
/** Views that read each other several times multiply their conditions. Beyond this, the whole table is read. */
const FILTERS_MAX = 64;

/** A task's plan carries the rows, and is a payload of Temporal. This is enough for about 15,000 columns. */
const CATALOGUE_BYTES_MAX = 1 << 20;
const COLUMNS_OF_INPUT = [
  'table_catalog',
  'table_schema',
  'table_name',
  'table_type',
  'column_name',
  'ordinal_position',
  'is_nullable',
  'data_type',
];
const NO_READER: CatalogueReader = { name: '', may: () => false };

type Filters = ColumnCondition[][];

/** Errors: InvalidSql, UnknownTable, UnknownState. */
export async function resolveJobQuery(
  connection: DuckDBConnection,
  catalogue: NameCatalogue & ListedCatalogue,
  request: QueryNames,
): Promise<ResolvedQuery> {
  const mayReadCatalogue = CATALOGUE_SCHEMAS.some((schema) => request.sql.toLowerCase().includes(schema));
  const nodes = mayReadCatalogue ? (await parseJobQuery(connection, request.sql)).nodes : [];
  const { catalogueViews, edits } = nameCatalogueViews(request.sql, nodes);
  const { sql } = new EditedSql(request.sql, 0, request.sql.length, [...edits, ...(await builtInFunctionEdits(catalogue, request.sql))]);
  const sources = Object.entries(request.tables);
  const current = sources.filter(([, { at }]) => !at);
  const found = await resolveNames(
    { connection, catalogue, prefix: PREFIX },
    {
      names: current.map(([, { sqlTable }]) => jobTableName(sqlTable)),
      states: sources.flatMap(([as, { sqlTable, at }]) => (at ? { as, table: sqlTable, ...at } : [])),
      calls: await callsIn(connection, sql),
      files: [],
      otsNames: [],
      catalogueViews,
    },
  );

  const tables: ResolvedQuery['tables'] = {};
  const addTable = (name: string, source: TableSelection, table = found.stored.get(jobTableName(source.sqlTable))): void => {
    tables[name] = { source, rows: table && storedRows(table) };
  };
  const views = [...found.views].map(([name, query]) => ({ name: PREFIX + name, query }));
  const filters = new Map<string, Filters>();
  for (const [name, source] of current) {
    const view = jobTableName(source.sqlTable);
    if (!found.views.has(view)) addTable(name, source);
    else {
      views.push({ name, query: selectionOf(PREFIX + view, source) });
      addFilters(filters, name, source.filters ?? [[]]);
    }
  }
  for (const [name, each] of await filtersBelow(connection, views, filters))
    if (name.startsWith(PREFIX)) addTable(name, { sqlTable: catalogueName(name.slice(PREFIX.length)), ...asFilters(each) });
  for (const { as, table, ...at } of found.states) {
    const startedAtMs = Date.now();
    const choice = await evaluateAtClause(connection, { as, table, ...at });
    const chosen = await catalogue.readAt(table, choice);
    // A time such as `now()` means the current version, which can still change.
    const isMoving = 'atMs' in choice && (choice.atMs > Date.now() || !(await isRepeatable(connection, [`select ${at.wanted}`])));
    const isCurrent = isMoving && (await catalogue.readAt(table, { atMs: Math.max(choice.atMs, startedAtMs) })).version === chosen.version;
    addTable(as, { sqlTable: table, ...(!isCurrent && { at }) }, chosen);
  }
  for (const view of found.catalogueViews) views.unshift(await jobCatalogueView(catalogue, request, view));

  const functions = [...found.functions.values()].map(({ owner: _, code: __, ...udf }) => udf);
  return {
    program: { sql, ...(views.length > 0 && { views }), ...(functions.length > 0 && { functions }) },
    tables,
    files: Object.fromEntries([...found.files.values()].map(({ name, position: _, ...reading }) => [name, reading])),
    definitions: Object.fromEntries([
      ...[...found.stored.values()].flatMap(({ name, query }) => (query === null ? [] : [[name, query]])),
      ...functions.map((udf) => [functionLocation(udf.name), functionText(udf)]),
    ]),
  };
}

/** Errors: UnknownTable, and InvalidSql if the rows are too many for a plan. */
async function jobCatalogueView(catalogue: ListedCatalogue, { reader = NO_READER }: QueryNames, view: string): Promise<SqlView> {
  const query = await catalogueView(catalogue, reader, view);
  if (Buffer.byteLength(query) > CATALOGUE_BYTES_MAX)
    throw new SqlError('InvalidSql', `${view} has too many rows for a job; copy those that it needs into a table with feitian sql`);
  // DuckDB's own view describes the task's `input`.
  const ofInput = /^information_schema\.(tables|columns)$/.test(view) && `from ${view} where table_name = 'input'`;
  const columns = `select columns(lambda name: name in (${COLUMNS_OF_INPUT.map(quoted)}))`;
  return { name: catalogueIdentifier(view), query: ofInput ? `${query} union all by name ${columns} ${ofInput}` : query };
}

/** A pivot has no syntax tree, so there every name before a parenthesis counts. */
async function callsIn(connection: DuckDBConnection, sql: string): Promise<string[]> {
  const { statements } = await parseQuery(connection, sql);
  if (statements) return calledFunctions(nodesIn(statements));
  return sqlTokens(sql).flatMap((token, i, tokens) => (is(tokens[i + 1], '(') ? token.value.toLowerCase() : []));
}

/** A view has no partitions, so `partition` is a condition on its columns. */
function selectionOf(view: string, { partition = {} }: TableSelection): string {
  const conditions = Object.entries(partition).map(([column, value]) => `${quotedName(column)} = ${quoted(value)}`);
  return `from ${quotedName(view)} where ${conditions.join(' and ') || 'true'}`;
}

function addFilters(filters: Map<string, Filters>, name: string, added: Filters): void {
  const all = [...(filters.get(name) ?? []), ...added];
  filters.set(name, all.length > FILTERS_MAX ? [[]] : all);
}

/** Replaces the filters of each view by those of the tables that it reads. */
async function filtersBelow(
  connection: DuckDBConnection,
  views: readonly SqlView[],
  filters: Map<string, Filters>,
): Promise<Map<string, Filters>> {
  for (const { name, query } of views.toReversed()) {
    const nodes = nodesIn((await parseQuery(connection, query)).statements![0]!.node);
    for (const outer of filters.get(name)!) {
      const conditions = viewConditions(nodes, outer);
      for (const node of tableReferences(nodes)) addFilters(filters, String(node.table_name), [conditions.get(node) ?? []]);
    }
    filters.delete(name);
  }
  return filters;
}
