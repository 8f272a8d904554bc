import { type SQL, sql } from 'drizzle-orm';
import { combinedSelect } from '../../base/combined.ts';
import { type Queryable, rows } from '../../base/database.ts';
import type { StoredTable, TableRow } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';

/** Aggregates a table's files as JSON, in the order in which they were added. */
export const FILES_JSON_SQL = sql`coalesce(jsonb_agg(jsonb_build_object('path', path, 'size', bytes, 'rows', rows, 'partition', partition, 'ranges', ranges)
  order by added, path), '[]')`;
const TABLE_COLUMNS_SQL = sql`id, name, owner, version, columns, partitioned_by as "partitionedBy", comment, query`;
export const TABLE_ROW_SQL = sql`${TABLE_COLUMNS_SQL}, past_columns as "pastColumns", depends_on as "dependsOn", spelling`;

const tablesOf = combinedSelect<{ names: readonly string[]; has_files: boolean }, StoredTable>(
  'names text[], has_files boolean',
  sql`select ${TABLE_COLUMNS_SQL}, (select ${FILES_JSON_SQL} from odps.table_files where given.has_files and "table" = t.name) as files
    from odps.tables t where name = any(given.names) order by name`,
);

/** Reads the current versions of tables, with their files. Unknown names are skipped. */
export async function readTables(db: Queryable, names: readonly string[], { withoutFiles = false } = {}): Promise<StoredTable[]> {
  const found = await tablesOf(db, { names, has_files: !withoutFiles });
  return found.map((table) => ({ ...table, columns: withColumnIds(table.columns) }));
}

const selectDefinition = (locking: SQL) =>
  combinedSelect<{ name: string }, TableRow>('name text', sql`select ${TABLE_ROW_SQL} from odps.tables where name = given.name ${locking}`);
const definitionOf = selectDefinition(sql``);
const lockedDefinitionOf = selectDefinition(sql`for no key update`);

/** Reads a table or view without its files. With `lock`, no other transaction can change it until this one ends. */
export async function readDefinition(db: Queryable, name: string, { lock = false } = {}): Promise<TableRow | undefined> {
  const [table] = await (lock ? lockedDefinitionOf : definitionOf)(db, { name });
  return table && { ...table, columns: withColumnIds(table.columns) };
}

/** Whether these versions of tables are still current. */
export async function areCurrent(db: Queryable, tables: readonly StoredTable[]): Promise<boolean> {
  if (tables.length === 0) return true;
  const known = tables.map(({ id, name, version, query }) => ({ id, name, version, query }));
  const found = await rows(
    db,
    sql`select from odps.tables t join jsonb_to_recordset(${JSON.stringify(known)}::jsonb) as known (id uuid, name text, version bigint, query text)
      on t.id = known.id and t.name = known.name and t.version = known.version and t.query is not distinct from known.query`,
  );
  return found.length === tables.length;
}

/** Fills in column ids, which the first Feitian version with tables did not store. */
export const withColumnIds = (columns: readonly TableColumn[]): TableColumn[] =>
  columns.map((column, i) => ({ ...column, id: column.id ?? i + 1 }));

const pathsOf = combinedSelect<{ name: string }, { path: string }>(
  'name text',
  sql`select path from odps.table_files where "table" = given.name`,
);

export const currentPaths = async (db: Queryable, name: string): Promise<string[]> => (await pathsOf(db, { name })).map(({ path }) => path);
