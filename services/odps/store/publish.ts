import { sql } from 'drizzle-orm';
import { combinedSelect, combinedStatement } from '../../base/combined.ts';
import { type Queryable, rows } from '../../base/database.ts';
import { storedPathsOf, vectorAt } from '../../base/deletion-vectors.ts';
import { SqlError } from '../contract.ts';
import { markMixed } from '../core/batches.ts';
import type { PartitionPattern } from '../core/replaced-partitions.ts';
import type { TableFile } from '../core/stored-table.ts';
import { fitsColumns, type TableColumn } from '../core/table-columns.ts';
import { type RowChange, sparesRows, writerOfFile, writtenBy } from '../core/writers.ts';
import { MOVED_STATE_SQL } from './copy-states.ts';
import { hideCursors, moveMarks } from './cursor-marks.ts';
import { claimFiles, isHeld } from './pending-files.ts';
import { withColumnIds } from './read-tables.ts';
import { filesOfTrials } from './read-trial-table.ts';
import { TAGS_SQL, withEarlierVersions } from './same-rows.ts';

/** The files that a table's next version adds and removes. */
export interface Publication extends Pick<RowChange, 'key'> {
  change: 'create' | 'alter' | 'insert' | 'overwrite' | 'delete' | 'update' | 'merge' | 'truncate' | 'compact' | 'undo';
  add: readonly TableFile[];
  /** The columns that the added files were written for, if the table may have been altered since. */
  columns?: readonly TableColumn[];
  /** Paths to remove. If a concurrent change has already removed one, this change is refused. */
  remove: readonly string[];
  /** The added files have the same rows as the removed ones, so a session publishes no version for this alone. */
  changesNothing?: boolean | undefined;
  /** For `overwrite`: the version that it replaces. No other overwrite may have written to the same partitions since. */
  replaced?: { version: number; partitions: PartitionPattern[] | 'all' };
}

type RaisedTable = { name: string; version: number; columns: TableColumn[]; isAltered: boolean };

const raiseVersion = combinedStatement<{ id: string; keeps_rows: boolean }, RaisedTable>(
  'id uuid, keeps_rows boolean',
  (given) => sql`update odps.tables t set version = version + 1, mirror = case when given.keeps_rows then ${MOVED_STATE_SQL} else mirror end
    from ${given} where t.id = given.id
    returning given.item, name, version, columns, past_columns @> jsonb_build_array(jsonb_build_object('until', version)) as "isAltered"`,
);

/** Atomically publishes a table's next version. Changes of one table are serialised. Errors: UnknownTable, Conflict. */
export async function publish(tx: Queryable, id: string, { change, add, remove, replaced, columns, key }: Publication): Promise<void> {
  const [table] = await raiseVersion(tx, { id, keeps_rows: change === 'compact' });
  if (!table) throw new SqlError('UnknownTable', 'the table was dropped while it was changed');
  const { name, version } = table;
  if (columns && !fitsColumns(columns, withColumnIds(table.columns))) throw conflict(name);
  if (replaced && (await isOverwrittenSince(tx, id, replaced))) throw conflict(name);
  if (change === 'compact' && ((await isHeld(tx, id)) || (await filesOfTrials(tx, name)).some((path) => remove.includes(path))))
    throw conflict(name);
  await addVersion(tx, { id, version, change });
  const removed = remove.length > 0 ? await retireFiles(tx, { id, name, version }, remove) : [];
  if (removed.length < remove.length) throw conflict(name);
  const added = change === 'compact' ? await withEarlierVersions(tx, name, writtenBy(add, writerOfFile(removed[0]!)), removed) : add;
  await addFiles(tx, name, version, change === 'undo' ? added : markMixed(added, removed));
  if (!table.isAltered)
    await moveMarks(tx, { id, version: version - 1 }, version, (mark) => change === 'compact' || sparesRows(mark, { added, removed, key }));
  if (removed.length > 0) await hideCursors(tx, { id, name, version, is_overwritten: change === 'overwrite' });
}

const conflict = (name: string): SqlError =>
  new SqlError('Conflict', `another statement has changed the same part of ${name} at the same time, so this one has changed nothing`, {
    details: { hint: 'Run it again if it should come after the other one.' },
  });

export async function isOverwrittenSince(
  tx: Queryable,
  id: string,
  { version, partitions }: NonNullable<Publication['replaced']>,
): Promise<boolean> {
  const isInPartitions =
    partitions === 'all'
      ? sql`true`
      : sql`exists (select from jsonb_array_elements(${JSON.stringify(partitions)}::jsonb) pattern
          where not exists (select from jsonb_each(pattern) named where named.value <> f.partition -> named.key::int))`;
  // The other overwrite's files may have been rewritten or compacted since.
  const found = await rows(
    tx,
    sql`select from (
        select added, partition from odps.table_files where "table" = (select name from odps.tables where id = ${id})
        union all select added, partition from odps.past_files where table_id = ${id} and removed > ${version}
      ) f join odps.table_states s on s.table_id = ${id} and s.version = f.added
      where f.added > ${version} and s.change in ('overwrite', 'undo') and ${isInPartitions} limit 1`,
  );
  return found.length > 0;
}

const currentFiles = combinedSelect<{ paths: readonly string[] }>(
  'paths text[]',
  sql`select from odps.table_files where path = any(given.paths)`,
);

export const areFilesCurrent = async (db: Queryable, paths: readonly string[]): Promise<boolean> =>
  paths.length === 0 || (await currentFiles(db, { paths })).length === paths.length;

/** Records a new version. Its timestamp is monotonic even if the clock goes back. */
export const addVersion = combinedStatement<{ id: string; version: number; change: string }>(
  'id uuid, version bigint, change text',
  (given) => sql`insert into odps.table_states (table_id, version, at, change) select given.id, given.version,
    greatest(date_trunc('milliseconds', clock_timestamp()), (select at from odps.table_states s where table_id = given.id order by s.version desc limit 1)),
    given.change from ${given}`,
);

type RetiredFile = Pick<TableFile, 'path' | 'ranges'>;

const moveToPast = combinedStatement<{ id: string; name: string; version: number; path: string }, RetiredFile>(
  'id uuid, name text, version bigint, path text',
  (given) => sql`with retired as (
      delete from odps.table_files f using ${given} where f.path = given.path and f."table" = given.name returning f.*, item, id, version
    ), kept as (
      insert into odps.past_files (path, bytes, rows, table_id, added, partition, ranges, data_file, removed, removed_at)
      select path, bytes, rows, id, added, partition, ranges, data_file, version, now() from retired
    )
    select item, path, ${TAGS_SQL} as ranges from retired`,
);

/** Moves files from the current version to `past_files`. */
export const retireFiles = (
  tx: Queryable,
  next: { id: string; name: string; version: number },
  paths: readonly string[],
): Promise<RetiredFile[]> =>
  moveToPast(
    tx,
    paths.map((path) => ({ ...next, path })),
  );

const insertFiles = combinedStatement<{ name: string; version: number; files: object[] }>(
  'name text, version bigint, files jsonb',
  (given) => sql`insert into odps.table_files (path, bytes, rows, "table", added, partition, ranges, data_file)
    select path, size, rows, given.name, given.version, partition, nullif(ranges, 'null'), data
    from ${given}, jsonb_to_recordset(given.files) as added (path text, size bigint, rows bigint, partition jsonb, ranges jsonb, data text)`,
);

/** Adds files to a table's version. `claimFiles` takes them off the list of pending uploads, which are deleted if abandoned. */
export async function addFiles(tx: Queryable, name: string, version: number, files: readonly TableFile[]): Promise<void> {
  await claimFiles(
    tx,
    files.flatMap(({ path }) => storedPathsOf(path)),
  );
  await insertFiles(tx, { name, version, files: files.map((file) => ({ ...file, data: vectorAt(file.path)?.dataFile })) });
}
