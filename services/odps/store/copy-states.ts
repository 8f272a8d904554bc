/** The states of the tables that mirrors keep (copies-contract.ts). */

import { type SQL, sql } from 'drizzle-orm';
import { combinedSelect } from '../../base/combined.ts';
import { type Queryable, rows } from '../../base/database.ts';
import type { CopyState } from '../copies-contract.ts';
import type { TableRow } from '../core/stored-table.ts';
import { DEFAULT_SCHEMA } from '../core/table-name.ts';
import { TABLE_ROW_SQL } from './read-tables.ts';
import { textRowsSql } from './text-list.ts';

export type TableWithState = TableRow & { state: CopyState | null };
type CopyVersion = Pick<TableWithState, 'id' | 'version' | 'state'>;

const STATE_SQL = sql`case when mirror ->> 'name' = name then mirror end as state`;

/** The tables and views of a schema, by name. */
export async function readSchemaTables(db: Queryable, schema: string): Promise<Map<string, TableWithState>> {
  const isInSchema = schema === DEFAULT_SCHEMA ? sql`strpos(name, '.') = 0` : sql`starts_with(name, ${`${schema}.`})`;
  const found = await rows<TableWithState>(
    db,
    sql`select ${TABLE_ROW_SQL}, ${STATE_SQL} from odps.tables where ${isInSchema} order by name`,
  );
  return new Map(found.map((table) => [table.name, table]));
}

export const listCopies = (db: Queryable): Promise<Pick<CopyState, 'name' | 'job'>[]> =>
  rows(db, sql`select name, mirror ->> 'job' as job from odps.tables where mirror ->> 'name' = name`);

export async function readOddStates(db: Queryable, names: readonly string[]): Promise<CopyState[]> {
  if (names.length === 0) return [];
  const found = await rows<{ state: CopyState }>(
    db,
    sql`select mirror as state from odps.tables
      where name in (${textRowsSql(names)}) and mirror ->> 'name' = name and mirror -> 'oddColumns' is not null order by name`,
  );
  return found.map(({ state }) => state);
}

/** Undefined unless the table is a copy that nobody has edited, and its snapshot has a time. */
export async function readSnapshotTime(db: Queryable, name: string): Promise<number | undefined> {
  const [found] = await rows<{ state: CopyState }>(
    db,
    sql`select mirror as state from odps.tables where name = ${name} and mirror ->> 'name' = name and mirror -> 'version' = to_jsonb(version)`,
  );
  return found?.state.snapshotAtMs;
}

export const isEdited = ({ state, version }: CopyVersion): boolean => state?.version !== version;

/** Changes with everything but a compaction. */
export const copyEtagOf = (table: CopyVersion): string => `${table.id} ${isEdited(table) ? table.version : table.state!.runId}`;

const copyOf = combinedSelect<{ name: string }, CopyVersion>(
  'name text',
  sql`select id, version, ${STATE_SQL} from odps.tables where name = given.name`,
);

/** Undefined if there is no such table. */
export const readCopyEtag = async (db: Queryable, name: string): Promise<string | undefined> =>
  (await copyOf(db, { name })).map(copyEtagOf)[0];

/** The state for a table's next version, if that has the rows of the present one. */
export const MOVED_STATE_SQL: SQL = sql`case when mirror -> 'version' = to_jsonb(version)
  then jsonb_set(mirror, '{version}', to_jsonb(version + 1)) else mirror end`;

const currentStateOf = combinedSelect<{ id: string }, { mirror: CopyState }>(
  'id uuid',
  sql`select mirror from odps.tables where id = given.id and mirror -> 'version' = to_jsonb(version)`,
);

/** Undefined unless the table's current version equals its source. */
export const readCurrentState = async (db: Queryable, id: string): Promise<CopyState | undefined> =>
  (await currentStateOf(db, { id }))[0]?.mirror;

/** For an undo, which has given the table the rows of an earlier state. */
export async function restoreState(tx: Queryable, id: string, state: CopyState): Promise<void> {
  await tx.execute(
    sql`update odps.tables set mirror = ${JSON.stringify(state)}::jsonb || jsonb_build_object('version', version) where id = ${id}`,
  );
}
