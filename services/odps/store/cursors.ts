/**
 * A cursor says that its tables have all rows up to some point of a source. So it moves in the transaction that publishes these rows, and it ends
 * when one of its tables is dropped, emptied or overwritten. The next run then reads everything.
 */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { eq, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { CursorChange, CursorFile, TaskCursor } from '../../fuxi/connections-contract.ts';
import { LineageError } from '../../lineage/contract.ts';
import type { Participant } from '../../pangu/participant-contract.ts';
import { jobTableName } from '../core/table-name.ts';
import { cursors } from '../tables.ts';
import { readDefinition, readTables } from './read-tables.ts';

const idOf = ({ name }: TaskCursor): string => createHash('sha256').update(name).digest('base64url');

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
