import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { TableRow } from '../core/stored-table.ts';
import { FUNCTION_COLUMNS_SQL, type StoredFunction } from './function-store.ts';
import { TABLE_ROW_SQL, withColumnIds } from './read-tables.ts';

export interface SchemaRow {
  name: string;
  owner: string;
  spelling: string | null;
}

/** The catalogue as a transaction sees it. A table's files follow from its id and version, so they are read only when a query needs them. */
export interface Snapshot {
  readonly tables: ReadonlyMap<string, TableRow>;
  /** Schemas and functions are keyed by name, tables by id. The default schema is omitted. */
  readonly schemas: ReadonlyMap<string, SchemaRow>;
  readonly functions: ReadonlyMap<string, StoredFunction>;
}

/** The keys of rows in each part of a snapshot. */
export type SnapshotKeys = Readonly<Record<keyof Snapshot, readonly string[]>>;

/** Reads the catalogue in one statement, so no Postgres transaction stays open while a client idles. With `locked`, reads and locks only those rows. */
export async function readSnapshot(db: Queryable, locked?: SnapshotKeys): Promise<Snapshot> {
  const only = (part: keyof Snapshot, key: string, type: string) =>
    locked
      ? sql`where ${sql.raw(key)} in (select jsonb_array_elements_text(${JSON.stringify(locked[part])}::jsonb)::${sql.raw(type)}) order by ${sql.raw(key)} for update`
      : sql``;
  const [found] = await rows<{ tables: TableRow[]; schemas: SchemaRow[]; functions: StoredFunction[] }>(
    db,
    sql`select
      (select coalesce(jsonb_agg(t), '[]') from (select ${TABLE_ROW_SQL} from odps.tables ${only('tables', 'id', 'uuid')}) t) as tables,
      (select coalesce(jsonb_agg(s), '[]') from (select name, owner, spelling from odps.schemas ${only('schemas', 'name', 'text')}) s) as schemas,
      (select coalesce(jsonb_agg(f), '[]') from (select ${FUNCTION_COLUMNS_SQL} from odps.functions ${only('functions', 'name', 'text')}) f) as functions`,
  );
  const { tables, schemas, functions } = found!;
  return {
    tables: new Map(tables.map((table) => [table.id, { ...table, columns: withColumnIds(table.columns) }])),
    schemas: new Map(schemas.map((schema) => [schema.name, schema])),
    functions: new Map(functions.map((each) => [each.name, each])),
  };
}
