/** Checks that a locked table is the one for which a change was made. */
import { sql } from 'drizzle-orm';
import { combinedSelect } from '../../base/combined.ts';
import type { Queryable } from '../../base/database.ts';
import { LineageError } from '../../lineage/contract.ts';
import { SqlError } from '../contract.ts';
import { isSameLayout, type TableLayout } from '../core/load-target.ts';
import { provisionalIds } from '../core/provisional-columns.ts';
import type { TableRow } from '../core/stored-table.ts';
import { readCopyStamp } from '../store/copy-states.ts';
import { areFilesCurrent } from '../store/publish.ts';
import { currentPaths } from '../store/read-tables.ts';
import { readRelationStamp } from '../store/relation-rows.ts';
import { pathsHashOf } from './manifest.ts';
import type { ExpectedColumns, ExpectedRows, TableChange } from './table-change.ts';

/** `hasProgram`: it follows its program (follow-program.ts). */
export type LockedTable = TableRow & { hasProgram: boolean };

/**
 * The error says how much must be repeated. Conflict: the files, for another layout. TransactionConflict: the merge. ReadChanged: the whole task.
 * InvalidSql: nothing helps.
 */
export async function checkExpected(tx: Queryable, change: TableChange, table: LockedTable | undefined): Promise<void> {
  const { table: name, expects, layout, remove } = change;
  if (expects.kind !== 'load') {
    const stamp = await (expects.kind === 'copy' ? readCopyStamp : readRelationStamp)(tx, name);
    if (stamp === expects.stamp && (await areFilesCurrent(tx, remove.paths))) return;
    throw new LineageError('ReadChanged', `${name} changed after the job read it`);
  }
  if (table && table.query !== null) throw new SqlError('InvalidSql', `${name} has become a view`);
  if (expects.rows && !(await hasRows(tx, table, expects.rows, expects.columns[0]!)))
    throw new SqlError('TransactionConflict', `the table ${name} has changed during the merge`);
  const fits = (columns: ExpectedColumns): boolean => !table || (columns.follows ? canFollow(table, columns) : hasColumns(table, columns));
  if (!expects.columns.every((columns) => isSameLayout(columns.written, layout) && fits(columns)))
    throw new SqlError('Conflict', `the columns of the table ${name} have changed while it was loaded`);
}

const harmlessChanges = combinedSelect<{ id: string; version: number; allowed: string }>(
  'id uuid, version bigint, allowed text',
  sql`select from odps.table_states where table_id = given.id and version > given.version and change in (given.allowed, 'compact')`,
);

/**
 * Inserts since the merge began count as later than it, unless it replaces all rows. A compaction of other files has no effect. Any other change may
 * have moved or added its keys. The changes of a whole table also hold if it has the same files again, as after an undo.
 */
async function hasRows(
  tx: Queryable,
  table: TableRow | undefined,
  rows: ExpectedRows | 'outdated',
  columns: ExpectedColumns,
): Promise<boolean> {
  if (rows === 'outdated') return false;
  const { base, paths, pathsHash } = rows;
  if (!base || !table) return !base && !table;
  if (base.id !== table.id || !hasColumns(table, columns)) return false;
  if (pathsHash && pathsHash === pathsHashOf(await currentPaths(tx, table.name))) return true;
  const harmless = await harmlessChanges(tx, { id: table.id, version: base.version, allowed: pathsHash ? 'compact' : 'insert' });
  if (base.version + harmless.length !== table.version) return false;
  return harmless.length === 0 || areFilesCurrent(tx, paths);
}

/** A load may replace only columns that are still provisional, since others have values. */
const hasColumns = (table: TableRow, { written, replaces, version }: ExpectedColumns): boolean =>
  (replaces ? version === table.version : isSameLayout(written, table)) &&
  table.columns.every(({ id }) => hasColumn(written, id) || provisionalIds(table).includes(id));

/** The rows may have changed since the load was planned, because it replaces them all. The ids of its new columns must still be unused. */
const canFollow = (table: LockedTable, { written, replaces = written, follows }: ExpectedColumns): boolean =>
  (table.hasProgram || follows === 'always') &&
  isSameLayout(replaces, table) &&
  written.columns.every(({ id }) => hasColumn(table, id) || !table.pastColumns.some((past) => hasColumn(past, id)));

export const hasColumn = ({ columns }: Pick<TableLayout, 'columns'>, id: number): boolean => columns.some((column) => column.id === id);
