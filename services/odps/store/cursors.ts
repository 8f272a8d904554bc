/**
 * A cursor says that its tables have all rows up to some point of a source. So it moves in the transaction that publishes these rows, and it ends
 * when one of its tables is dropped, emptied or overwritten. The next run then reads everything.
 */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { eq, type SQL, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { CursorChange, CursorFile, TaskCursor } from '../../fuxi/connections-contract.ts';
import { LineageError } from '../../lineage/contract.ts';
import type { Participant, Reversible } from '../../pangu/participant-contract.ts';
import { jobTableName } from '../core/table-name.ts';
import { cursors } from '../tables.ts';
import { readDefinition, readTables } from './read-tables.ts';
import { textRowsSql } from './text-list.ts';

const idOf = ({ name }: Pick<TaskCursor, 'name'>): string => createHash('sha256').update(name).digest('base64url');

const tableIdsOf = async (db: Queryable, { tables }: TaskCursor): Promise<string[]> =>
  (await readTables(db, tables.map(jobTableName), { withoutFiles: true })).map(({ id }) => id);

export async function readCursor(db: Queryable, cursor: TaskCursor): Promise<CursorFile> {
  const [found] = await db
    .select()
    .from(cursors)
    .where(eq(cursors.id, idOf(cursor)));
  return found && isDeepStrictEqual(found.tableIds, await tableIdsOf(db, cursor))
    ? { version: found.version, value: found.value ?? undefined }
    : {};
}

/** Call when a table has lost files. The cursor of an append ends only with the last row, because reading again would repeat the others. */
export async function forgetCursors(
  tx: Queryable,
  { id, name }: { id: string; name: string },
  { isOverwritten }: { isOverwritten: boolean },
): Promise<void> {
  await tx.execute(sql`delete from odps.cursors where table_ids ? ${id}::text
    and (${isOverwritten} and not is_appended or not exists (select from odps.table_files where "table" = ${name}))`);
}

/** The participant `cursors` of a publication. Of two runs that began with the same cursor, the second has to read again. Errors: ReadChanged. */
export const moveCursors: Participant<readonly CursorChange[], CursorFile[]> = {
  async prepare({ tx, serialize }, changes) {
    if (changes.length > 0) await serialize();
    const found: CursorFile[] = [];
    for (const change of changes) {
      for (const table of change.tables) await readDefinition(tx, jobTableName(table), { lock: true });
      found.push(await readCursor(tx, change));
      if (found.at(-1)!.version !== change.version)
        throw new LineageError('ReadChanged', `the cursor of ${change.task} changed after the job read it`);
    }
    return found;
  },
  async commit({ tx }, changes, found) {
    for (const [i, change] of changes.entries()) {
      const { value = found[i]!.value ?? null, nextVersion: version, isAppended } = change;
      const fields = { value, version, isAppended, tableIds: await tableIdsOf(tx, change) };
      await tx
        .insert(cursors)
        .values({ id: idOf(change), ...fields })
        .onConflictDoUpdate({ target: cursors.id, set: fields });
    }
  },
};

type CursorRow = typeof cursors.$inferSelect;

interface TouchedCursors {
  /** The names of the job's own cursors. */
  names: string[];
  /** The tables that it loads, and those of them that it loads as a whole. */
  tables: string[];
  wholeTables: string[];
}

const idsOfTables = (names: readonly string[]): SQL => sql`array(select id::text from odps.tables where name in (${textRowsSql(names)}))`;

/** Another job's cursor is restored only if the undo proves that its tables are as they were, or if rows would be appended twice without it. */
const readTouched = async (tx: Queryable, { names, tables, wholeTables }: TouchedCursors): Promise<CursorRow[]> =>
  await tx
    .select()
    .from(cursors)
    .where(
      sql`id in (${textRowsSql(names.map((name) => idOf({ name })))})
      or table_ids ?| ${idsOfTables(tables)} and (is_appended or table_ids <@ to_jsonb(${idsOfTables(wholeTables)}))`,
    )
    .for('update');

/** Undoes what a publication has done to cursors: it has moved its own, and ended those of the tables that it has replaced. */
export const replacedCursors: Reversible<TouchedCursors, CursorRow[], { id: string; before?: CursorRow; version?: string }[]> = {
  inspect: readTouched,

  async keep(tx, target, before) {
    const after = await readTouched(tx, target);
    const saved = [...new Set([...before, ...after].map(({ id }) => id))]
      .map((id) => ({ id, before: before.find((row) => row.id === id), version: after.find((row) => row.id === id)?.version }))
      .filter((each) => each.before?.version !== each.version);
    return { saved, bytes: 0, files: 0 };
  },

  async restore(tx, _target, saved) {
    for (const { id, before, version } of saved) {
      const [present] = await tx.delete(cursors).where(eq(cursors.id, id)).returning();
      if (present && present.version !== version) return 'changed';
      // A cursor that has ended since stays ended.
      if (before && present?.version === version) await tx.insert(cursors).values(before);
    }
    return 'restored';
  },

  async release() {},
};
