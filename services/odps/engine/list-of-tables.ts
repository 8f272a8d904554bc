import { quoted } from '../../datasets/client.ts';
import { OTS_SCHEMA } from '../core/ots-name.ts';
import { listOtsTables } from '../ots/find-tables.ts';
import type { SqlUser } from '../session-contract.ts';
import type { TableSummary } from '../store/list-tables.ts';
import { mayUseTable } from './check-rights.ts';
import type { QueryServices } from './open-query.ts';

type Listed = TableSummary & { isWritable: boolean; isOfOts?: true };

/** The columns of a listing, each with a function that renders its value as SQL. */
type ListingColumns = Readonly<Record<string, (table: Listed) => string>>;

const textSql = (value: string | null | undefined): string => (value == null ? 'null::varchar' : quoted(value));
const textListSql = (values: readonly (string | undefined)[]): string => `[${values.map(textSql).join(', ')}]::varchar[]`;

const SHOW_TABLES: ListingColumns = {
  name: ({ name }) => quoted(name),
  rows: ({ rows }) => `${rows}::bigint`,
  bytes: ({ bytes }) => `${bytes}::bigint`,
  owner: ({ owner }) => quoted(owner),
  type: ({ isView, isOfOts }) => quoted(isOfOts ? 'ots' : isView ? 'view' : 'table'),
  comment: ({ comment }) => textSql(comment),
};
/** The columns of `show all tables`. `column_names` and `column_types` are named as in DuckDB. */
const SHOW_ALL_TABLES: ListingColumns = {
  ...SHOW_TABLES,
  is_view: ({ isView }) => String(isView),
  is_writable: ({ isWritable }) => String(isWritable),
  column_names: ({ columns }) => textListSql(columns.map(({ name }) => name)),
  column_types: ({ columns }) => textListSql(columns.map(({ type }) => type)),
  column_comments: ({ columns }) => textListSql(columns.map(({ comment }) => comment)),
  column_defaults: ({ columns }) => textListSql(columns.map((column) => column.default)),
  id: ({ id }) => quoted(id),
  depends_on: ({ dependsOn }) => textListSql(dependsOn),
  spelling: ({ spelling }) => textSql(spelling),
  column_not_null: ({ columns }) => `[${columns.map(({ isRequired = false }) => isRequired)}]::boolean[]`,
  changed_at: ({ changedAtMs }) => `${textSql(changedAtMs ? new Date(changedAtMs).toISOString() : null)}::timestamptz`,
};

/**
 * Builds the query that answers `show tables` or `show all tables`, with the tables that the user may read. `show all tables` omits OTS tables: only
 * their items reveal their columns, and clients would mistake the keys for the full schema.
 */
export async function listOfTables(
  services: Pick<QueryServices, 'store' | 'cluster' | 'ots'>,
  user: SqlUser,
  withColumns: boolean,
  note: (textSql: string) => void,
): Promise<string> {
  const columnsShown = withColumns ? SHOW_ALL_TABLES : SHOW_TABLES;
  const { store, cluster } = services;
  const [stored, otsTables] = await Promise.all([store.list(), withColumns ? [] : listOtsTables(services, user)]);
  if (!otsTables) note('OTS does not answer, so its tables are missing here');
  const tables = stored
    .filter(({ name }) => mayUseTable(user, 'read', name, cluster))
    .map((table) => ({ ...table, isWritable: !table.isView && mayUseTable(user, 'write', table.name, cluster) }));
  const row = (table: Listed): string => `(${Object.values(columnsShown).map((write) => write(table))})`;
  // A dummy row that fixes the column types when there are no tables.
  const emptyRow = {
    id: '',
    name: '',
    spelling: null,
    dependsOn: [],
    owner: '',
    rows: 0,
    bytes: 0,
    comment: null,
    isView: false,
    isWritable: false,
    columns: [],
  };
  const otsRows = (otsTables ?? [])
    .map(({ name, items, bytes }): Listed => ({ ...emptyRow, name: `${OTS_SCHEMA}.${name}`, rows: items, bytes, isOfOts: true }))
    .filter(({ name }) => !stored.some((table) => table.name === name.toLowerCase()));
  const names = Object.keys(columnsShown).map((name) => `"${name}"`);
  return `from (values ${[...tables, ...otsRows, emptyRow].map(row).join(', ')}) as tables(${names}) where name <> ''`;
}
