/** Answers metadata statements such as `show tables` by rewriting them as a query over literal values. */
import { quoted, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { readListing } from '../core/read-listing.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { splitTableName } from '../core/table-name.ts';
import type { SqlUser } from '../session-contract.ts';
import { checkMissingTable, checkTableRight } from './check-rights.ts';
import { definitionOfFunction, listFunctions } from './list-of-functions.ts';
import { listOfTables } from './list-of-tables.ts';
import type { QueryServices } from './open-query.ts';

type Services = Pick<QueryServices, 'cluster' | 'store' | 'ots'>;
export type Cell = string | number | null;
type List = (table: StoredTable, services: Services) => string | Promise<string>;

const DEFINITION_COLUMNS = { name: 'varchar', statement: 'varchar' };
const SCHEMA_COLUMNS = { name: 'varchar', owner: 'varchar' };
const FUNCTION_COLUMNS = { name: 'varchar', parameters: 'varchar', returns: 'varchar', language: 'varchar', owner: 'varchar' };
type TableListing = 'columns' | 'partitions' | 'versions' | 'row counts' | 'definition';

const LISTS: Readonly<Record<TableListing, List>> = {
  columns: ({ columns, partitionedBy }) =>
    literalRowsQuery(
      {
        column_name: 'varchar',
        column_type: 'varchar',
        null: 'varchar',
        key: 'varchar',
        default: 'varchar',
        extra: 'varchar',
        comment: 'varchar',
      },
      columns.map(({ id, name, type, isRequired, default: value = null, comment }) => {
        return [name, type, isRequired ? 'NO' : 'YES', null, value, partitionedBy.includes(id) ? 'partition' : null, comment ?? null];
      }),
    ),
  partitions: listPartitions,
  versions: async ({ id }, { store }) =>
    literalRowsQuery(
      { version: 'bigint', time: 'timestamptz', change: 'varchar' },
      (await store.states(id))
        .filter(({ isKept }) => isKept)
        .map(({ version, atMs, change }) => [version, new Date(atMs).toISOString(), change]),
    ),
  'row counts': async ({ id }, { store }) =>
    literalRowsQuery(
      { time: 'timestamptz', rows: 'bigint' },
      (await store.rowCounts(id)).map(({ atMs, rows }) => [new Date(atMs).toISOString(), rows]),
    ),
  definition: (table) => literalRowsQuery(DEFINITION_COLUMNS, [[table.name, definitionOf(table)]]),
};

/** The query that answers a `show` or `describe`. @returns undefined for other statements, or if the name is not in the catalogue */
export async function listingQueryFor(
  services: Services,
  user: SqlUser,
  sql: string,
  note: (text: string) => void,
): Promise<string | undefined> {
  const listing = readListing(sql);
  if (!listing) return undefined;
  if (listing.kind === 'tables' || listing.kind === 'all tables') return listOfTables(services, user, listing.kind === 'all tables', note);
  if (listing.kind === 'schemas')
    return literalRowsQuery(
      SCHEMA_COLUMNS,
      (await services.store.schemas.list()).map(({ name, owner, spelling }) => [spelling ?? name, owner]),
    );
  if (listing.kind === 'functions') return literalRowsQuery(FUNCTION_COLUMNS, await listFunctions(services, user));
  if (listing.kind === 'function definition')
    return literalRowsQuery(DEFINITION_COLUMNS, [[listing.name, await definitionOfFunction(services, user, listing.name)]]);
  const [table] = await services.store.read([listing.name]);
  if (!table) await checkMissingTable(services, user, listing.name);
  // Views are left to DuckDB to describe, because their underlying tables can change.
  if (!table || (listing.kind === 'columns' && table.query !== null)) return undefined;
  checkTableRight(user, 'read', table.name, services.cluster);
  return LISTS[listing.kind](table, services);
}

function listPartitions({ name, columns, partitionedBy, files }: StoredTable): string {
  if (partitionedBy.length === 0) throw new SqlError('InvalidSql', `the table ${name} is not partitioned`);
  const partitions = new Map<string, TableFile[]>();
  for (const file of files) {
    const key = JSON.stringify(file.partition);
    partitions.set(key, [...(partitions.get(key) ?? []), file]);
  }
  const keys = partitionedBy.map((id) => columns.find((column) => column.id === id)!);
  const sum = (group: TableFile[], what: 'rows' | 'size'): number => group.reduce((sum, file) => sum + file[what], 0);
  const listed = literalRowsQuery(
    { ...Object.fromEntries(keys.map((column) => [column.name, column.type])), files: 'bigint', rows: 'bigint', bytes: 'bigint' },
    [...partitions.values()].map((each) => [...each[0]!.partition, each.length, sum(each, 'rows'), sum(each, 'size')]),
  );
  return `from (${listed}) order by ${keys.map((_, i) => i + 1).join(', ')}`;
}

/** Builds the statements that would recreate the table or view. */
function definitionOf({ name, columns, partitionedBy, comment, query }: StoredTable): string {
  const { schema, table } = splitTableName(name);
  const sqlName = table === name ? quotedName(name) : `${quotedName(schema)}.${quotedName(table)}`;
  const partitions = partitionedBy.map((id) => quotedName(columns.find((column) => column.id === id)!.name));
  const defined = columns.map(
    (column) =>
      `  ${quotedName(column.name)} ${column.type}${column.default ? ` default ${column.default}` : ''}${column.isRequired ? ' not null' : ''}`,
  );
  const comments = [
    ...(comment === null ? [] : [`comment on ${query === null ? 'table' : 'view'} ${sqlName} is ${quoted(comment)}`]),
    ...columns.flatMap((column) =>
      column.comment ? [`comment on column ${sqlName}.${quotedName(column.name)} is ${quoted(column.comment)}`] : [],
    ),
  ];
  const create =
    query === null
      ? `create table ${sqlName} (\n${defined.join(',\n')}\n)${partitions.length > 0 ? ` partitioned by (${partitions.join(', ')})` : ''}`
      : `create view ${sqlName} as ${query}`;
  return [create, ...comments].join(';\n');
}

/** A query that returns `rows`. `columns` has the SQL type of each column, by name. */
function literalRowsQuery(columns: Readonly<Record<string, string>>, rows: readonly Cell[][]): string {
  const [names, types] = [Object.keys(columns).map(quotedName), Object.values(columns)];
  const cellText = (cell: Cell, i: number): string => `cast(${cell === null ? 'null' : quoted(String(cell))} as ${types[i]})`;
  if (rows.length === 0) return `select ${names.map((name, i) => `${cellText(null, i)} as ${name}`).join(', ')} where false`;
  return `select * from (values ${rows.map((row) => `(${row.map(cellText).join(', ')})`).join(', ')}) as listed(${names.join(', ')})`;
}
