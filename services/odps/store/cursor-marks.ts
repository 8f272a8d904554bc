/**
 * A cursor has a *mark* on each of its tables, and holds while that is on the current version. A change moves a mark along only if it is known to
 * spare the cursor's rows. So every other change ends the cursor, also one by an earlier release. Call these functions with the table locked.
 */

import { sql } from 'drizzle-orm';
import { combinedSelect, combinedStatement } from '../../base/combined.ts';
import type { Queryable } from '../../base/database.ts';
import { isMerge } from '../../base/output-mode.ts';
import type { StoredCursor } from '../../fuxi/cursors-contract.ts';
import { APPENDER_PREFIX, type CursorTarget } from '../../fuxi/cursors-contract.ts';
import type { TableFile, TableRow } from '../core/stored-table.ts';
import { jobTableName } from '../core/table-name.ts';
import { type CursorMark, sparesRows } from '../core/writers.ts';
import { readDefinition } from './read-tables.ts';

type Located = Pick<TableFile, 'partition'>;

const WRITER = sql`ranges #>> '{writer,min}'`;

const HAS_GIVEN_MARK = sql`marks @> jsonb_build_array(jsonb_build_object('id', given.id, 'version', given.version))`;

const markedCursors = combinedSelect<Pick<CursorMark, 'id' | 'version'>, { id: string; marks: CursorMark[] }>(
  'id text, version bigint',
  sql`select c.id, marks from odps.cursors c where ${HAS_GIVEN_MARK} order by c.id`,
);

/** A cursor has a mark for each of its tables, so one statement may move several of them. */
const setMarkVersion = combinedStatement<{ id: string; position: number; version: number }>(
  'id text, "position" int, version bigint',
  (given) => sql`with moved as (select * from ${given}) update odps.cursors c set marks = (
      select jsonb_agg(coalesce(jsonb_set(mark, '{version}', to_jsonb(moved.version)), mark) order by n)
      from jsonb_array_elements(c.marks) with ordinality as listed (mark, n) left join moved on moved.id = c.id and moved.position = n - 1
    ) where c.id in (select id from moved) and jsonb_array_length(c.marks) > 0`,
);

/** Moves the chosen marks of one version of a table to another. */
export async function moveMarks(
  tx: Queryable,
  from: Pick<CursorMark, 'id' | 'version'>,
  to: number,
  isChosen: (mark: CursorMark) => boolean,
): Promise<void> {
  const { id, version } = from;
  for (const cursor of await markedCursors(tx, { id, version })) {
    const position = cursor.marks.findIndex((mark) => mark.id === id && isChosen(mark));
    if (position >= 0) await setMarkVersion(tx, { id: cursor.id, position, version: to });
  }
}

/** Workers before 0.4 know no marks, and compare only `table_ids`. This ends the cursors for them that they expect to end when a table loses files. */
export const hideCursors = combinedStatement<{ id: string; name: string; version: number; is_overwritten: boolean }>(
  'id text, name text, version bigint, is_overwritten boolean',
  (given) => sql`update odps.cursors set table_ids = '["ended"]' from ${given} where table_ids ? given.id and not ${HAS_GIVEN_MARK}
    and (given.is_overwritten and not is_appended or not exists (select from odps.table_files where "table" = given.name))`,
);

const fileOfWriter = combinedSelect<{ name: string; writer: string; is_appended: boolean }, Located>(
  'name text, writer text, is_appended boolean',
  sql`select partition from odps.table_files where "table" = given.name
    and (${WRITER} = given.writer or given.is_appended and not starts_with(coalesce(${WRITER}, ''), ${APPENDER_PREFIX})) limit 1`,
);

/** A file that may have rows of the target. Appended rows may have been copied to any file, except to those of another cursor's append. */
export async function findFileOf(db: Queryable, { table, writer, key }: Omit<CursorTarget, 'hasPartition'>): Promise<Located | undefined> {
  const [file] = await fileOfWriter(db, { name: jobTableName(table), writer, is_appended: !key });
  return file;
}

const writersOfJob = combinedSelect<{ name: string; writer: string; prefix: string }, { isSame: boolean | null }>(
  'name text, writer text, prefix text',
  sql`select bool_or(${WRITER} = given.writer) as "isSame" from odps.table_files
    where "table" = given.name and starts_with((${WRITER}) || ' ', given.prefix)`,
);

/** Looks for rows that the target's job has appended from any cursor. A tag is the prefix, the job's name, and then its parameters. */
export async function findPredecessor(db: Queryable, { table, writer }: CursorTarget): Promise<StoredCursor['predecessor']> {
  const ofJob = `${APPENDER_PREFIX}${writer.slice(APPENDER_PREFIX.length).split(' ')[0]} `;
  const [found] = await writersOfJob(db, { name: jobTableName(table), writer, prefix: ofJob });
  return found!.isSame === null ? undefined : found!.isSame ? 'otherTask' : 'otherParameters';
}

const insertedPartitions = combinedSelect<{ id: string; name: string; start: number }, Located>(
  'id uuid, name text, start bigint',
  sql`select distinct partition from (
      select added, partition from odps.table_files where "table" = given.name
      union all select added, partition from odps.past_files f join odps.table_states s on s.table_id = f.table_id and version = removed
        where f.table_id = given.id and removed > given.start and change = 'compact'
    ) files join odps.table_states on table_id = given.id and version = added where added > given.start and change = 'insert'`,
);

/** The mark for a table that a run has just loaded. @param versions those of the tables when the run began, by id */
export async function markOf(
  tx: Queryable,
  { hasPartition, ...target }: CursorTarget,
  versions: Record<string, number> = {},
): Promise<CursorMark> {
  const { id, name, version } = (await readDefinition(tx, jobTableName(target.table)))!;
  const file = await findFileOf(tx, target);
  const partition = isMerge(target) && hasPartition ? file?.partition : undefined;
  const mark: CursorMark = { ...target, id, version, partition, hasRows: file !== undefined };
  // A merge does not see the rows that are inserted while it runs.
  const start = versions[id] ?? 0;
  const added = await insertedPartitions(tx, { id, name, start });
  return sparesRows(mark, { added, removed: [] }) ? mark : { ...mark, version: start };
}

/** Says what has happened to a table since its mark. Undefined if the mark holds. */
export function changeSince({ table, id, version }: CursorMark, now: Pick<TableRow, 'id' | 'version'> | undefined): string | undefined {
  if (now?.id !== id) return `the table ${table} was ${now ? 'replaced' : 'dropped or renamed'}`;
  return now.version === version ? undefined : `another run or statement has changed the table ${table} after its version ${version}`;
}
