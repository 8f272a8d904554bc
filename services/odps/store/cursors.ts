/**
 * A cursor says that its tables have all rows up to some point of a source. So it moves in the transaction that publishes these rows, and it ends
 * when anything else may have changed them (cursor-marks.ts). The next run then reads everything. That would repeat the rows of an append, so its
 * cursor ends only when they are certainly gone.
 */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { eq, inArray, type SQL, sql } from 'drizzle-orm';
import type { PgColumn } from 'drizzle-orm/pg-core';
import { combined, mapTogether } from '../../base/combined.ts';
import type { Queryable } from '../../base/database.ts';
import type { CursorChange, TaskCursor } from '../../fuxi/connections-contract.ts';
import type { StoredCursor } from '../../fuxi/cursors-contract.ts';
import { LineageError } from '../../lineage/contract.ts';
import type { Participant, Reversible } from '../../pangu/participant-contract.ts';
import type { StoredTable } from '../core/stored-table.ts';
import { jobTableName } from '../core/table-name.ts';
import type { CursorMark } from '../core/writers.ts';
import { cursors } from '../tables.ts';
import { changeSince, findFileOf, findPredecessor, markOf } from './cursor-marks.ts';
import { readDefinition, readTables } from './read-tables.ts';

const idOf = ({ name }: Pick<TaskCursor, 'name'>): string => createHash('sha256').update(name).digest('base64url');

type CursorRow = typeof cursors.$inferSelect;

const tablesOf = (db: Queryable, { tables }: TaskCursor): Promise<StoredTable[]> =>
  readTables(db, tables.map(jobTableName), { withoutFiles: true });

const idsOf = (tables: readonly StoredTable[]): string[] => tables.map(({ id }) => id);

const findRow = combined(async (db, ids: string[]) => {
  const found = await db.select().from(cursors).where(inArray(cursors.id, ids));
  const byId = new Map(found.map((row) => [row.id, row]));
  return ids.map((id) => byId.get(id));
});

const newValueOf = ({ name }: PgColumn): SQL => sql`excluded.${sql.identifier(name)}`;
const ifMarked = (column: PgColumn): SQL => sql`case when excluded.marked_by is null then ${column} else ${newValueOf(column)} end`;

/** A row without `markedBy` keeps the marks that are stored. */
const saveRow = combined(async (db, saved: (typeof cursors.$inferInsert)[]) => {
  const set = {
    value: newValueOf(cursors.value),
    movedBy: newValueOf(cursors.movedBy),
    version: newValueOf(cursors.version),
    isAppended: newValueOf(cursors.isAppended),
    tableIds: newValueOf(cursors.tableIds),
    markedBy: ifMarked(cursors.markedBy),
    marks: ifMarked(cursors.marks),
    code: ifMarked(cursors.code),
  };
  const latest = [...new Map(saved.map((row) => [row.id, row])).values()];
  await db.insert(cursors).values(latest).onConflictDoUpdate({ target: cursors.id, set });
  return saved;
});

/** Call it in one snapshot, or with the tables locked. */
export async function readCursor(db: Queryable, cursor: TaskCursor): Promise<StoredCursor> {
  const tables = await tablesOf(db, cursor);
  const tableVersions = Object.fromEntries(tables.map(({ id, version }) => [id, version]));
  const found = await findRow(db, idOf(cursor));
  const target = cursor.isAppended ? cursor.targets?.[0] : undefined;
  if (!found) return { tableVersions, predecessor: target && (await findPredecessor(db, target)) };
  const hasSameTables = isDeepStrictEqual(found.tableIds, idsOf(tables));
  const { marks, code }: Partial<CursorRow> = found.markedBy === found.version ? found : {};
  const tableOf = (mark: CursorMark): StoredTable | undefined => tables.find(({ name }) => name === jobTableName(mark.table));
  const changes = marks?.map((mark) => changeSince(mark, tableOf(mark))) ?? (hasSameTables ? [] : ['its table was emptied or replaced']);
  let targetChange = changes.find((change) => change !== undefined);
  let hasEnded = targetChange !== undefined;
  const appended = cursor.isAppended && (cursor.targets ?? marks)?.[0];
  if (appended) {
    hasEnded = (hasEnded || marks?.[0]?.hasRows === true) && !(await findFileOf(db, appended));
    if (hasEnded) targetChange = `the table ${appended.table} has none of its rows any more`;
  }
  // Masters before 0.4 expect no version for other tables.
  const version = hasSameTables ? found.version : undefined;
  const [value, movedBy] = [found.value ?? undefined, found.movedBy ?? undefined];
  return { version, value, movedBy, code: code ?? undefined, targetChange, hasEnded, tableVersions };
}

/** An older worker does not say how its run began. */
const isResumed = ({ start, version }: CursorChange, { value }: StoredCursor): boolean =>
  start?.isResumed ?? (version !== undefined && value !== undefined);

/** Whether the cursor that a run began with is still the right one. A merge may always read everything. */
function isCurrent(change: CursorChange, stored: StoredCursor): boolean {
  const holds = stored.value !== undefined && !stored.hasEnded;
  return change.version === stored.version && (isResumed(change, stored) ? holds : !(change.isAppended && holds));
}

/** The participant `cursors` of a publication. Of two runs that began with the same cursor, the second has to read again. Errors: ReadChanged. */
export const moveCursors: Participant<readonly CursorChange[], StoredCursor[]> = {
  async prepare({ tx, serialize }, changes) {
    if (changes.length > 0) await serialize();
    const tables = changes.flatMap((change) => change.tables.map(jobTableName));
    await mapTogether(tables.sort(), (name) => readDefinition(tx, name, { lock: true }));
    const found = await mapTogether(changes, (change) => readCursor(tx, change));
    const outdated = changes.find((change, i) => !isCurrent(change, found[i]!));
    if (outdated) throw new LineageError('ReadChanged', `the cursor of ${outdated.task} changed after the job read it`);
    return found;
  },
  async commit({ tx }, changes, found) {
    await mapTogether(changes.entries(), async ([i, change]) => {
      const { nextVersion: version, isAppended } = change;
      // Until its export has succeeded, a full read must be repeated in full.
      const value = change.value ?? (isResumed(change, found[i]!) ? found[i]!.value! : null);
      const movedBy = change.value === undefined ? found[i]!.movedBy : version;
      const fields = { value, movedBy, version, isAppended, tableIds: idsOf(await tablesOf(tx, change)), ...(await marksOf(tx, change)) };
      await saveRow(tx, { id: idOf(change), ...fields });
    });
  },
};

/** Empty for the move after an export, which keeps the marks of its publication, and for a change that an older worker has had a part in. */
async function marksOf(tx: Queryable, { targets, start, code, nextVersion }: CursorChange): Promise<Partial<CursorRow>> {
  if (!targets || !start || !code) return {};
  const marks = await mapTogether(targets, (target) => markOf(tx, target, start.tableVersions));
  return { markedBy: nextVersion, marks, code };
}

interface NamedCursors {
  names: string[];
}

const lockCursors = async (tx: Queryable, { names }: NamedCursors): Promise<CursorRow[]> =>
  await tx
    .select()
    .from(cursors)
    .where(
      inArray(
        cursors.id,
        names.map((name) => idOf({ name })),
      ),
    )
    .for('update');

/** Moves the cursors of a publication back. Entries of releases before 0.4 also have the cursors that it has deleted. */
export const replacedCursors: Reversible<NamedCursors, CursorRow[], { id: string; before?: CursorRow; version?: string }[]> = {
  inspect: lockCursors,

  async keep(tx, target, before) {
    const after = await lockCursors(tx, target);
    const saved = after.map(({ id, version }) => ({ id, before: before.find((row) => row.id === id), version }));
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
