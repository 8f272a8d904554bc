/** Checks that a table is the one for which a change was made. */
import { hasColumn, isSameLayout } from './load-target.ts';
import { provisionalIds } from './provisional-columns.ts';
import type { StoredTable, TableRow } from './stored-table.ts';
import type { ExpectedColumns, LoadExpectation, TableChange } from './table-change.ts';

/** A table with the facts that one change asks about. It may lack files that the change neither names nor has in its scope. */
export interface TargetTable extends StoredTable, Pick<TableRow, 'pastColumns'> {
  /** For a copy or a relation (store/copy-states.ts, store/relation-rows.ts). */
  etag?: string | undefined;
  /** For a load: the table follows its program (loads/follow-program.ts). */
  hasProgram?: boolean;
  /** For a change with `ExpectedRows`: the kinds of the versions after its `base`, such as `insert`. Those that have expired are missing. */
  changesSince?: string[];
  /** For one with a `pathsHash`. */
  pathsHash?: string | undefined;
}

/** The code says how much must be repeated. Conflict: the files, for another layout. TransactionConflict: the merge. ReadChanged: the whole task. InvalidSql: nothing helps. */
export interface Mismatch {
  code: 'Conflict' | 'TransactionConflict' | 'ReadChanged' | 'InvalidSql';
  reason: string;
}

/** @returns undefined if the change can be applied */
export function checkExpected(table: TargetTable | undefined, change: TableChange): Mismatch | undefined {
  const { table: name, expects, layout } = change;
  if (expects.kind !== 'load') {
    const isSame = table?.etag === expects.etag && hasRemovedFiles(table, change);
    return isSame ? undefined : { code: 'ReadChanged', reason: `${name} changed after the job read it` };
  }
  if (table && table.query !== null) return { code: 'InvalidSql', reason: `${name} has become a view` };
  if (expects.rows && !(hasRows(table, expects) && hasRemovedFiles(table, change)))
    return { code: 'TransactionConflict', reason: `the table ${name} has changed during the merge` };
  if (!expects.columns.every((columns) => isSameLayout(columns.written, layout) && fits(table, columns)) || !hasRemovedFiles(table, change))
    return { code: 'Conflict', reason: `the columns of the table ${name} have changed while it was loaded` };
  return undefined;
}

/** A compaction may have replaced them. */
function hasRemovedFiles(table: TargetTable | undefined, { remove }: TableChange): boolean {
  const paths = new Set(table?.files.map(({ path }) => path));
  return remove.paths.every((path) => paths.has(path));
}

/**
 * Inserts since the merge began count as later than it, unless it replaces all rows. A compaction of other files has no effect. Any other change may
 * have moved or added its keys. The changes of a whole table also hold if it has the same files again, as after an undo.
 */
function hasRows(table: TargetTable | undefined, { rows = 'unknown', columns }: LoadExpectation): boolean {
  if (rows === 'unknown') return false;
  const { base, pathsHash } = rows;
  if (!base || !table) return !base && !table;
  if (base.id !== table.id || !hasColumns(table, columns[0])) return false;
  if (pathsHash && pathsHash === table.pathsHash) return true;
  const harmless = (table.changesSince ?? []).filter((kind) => kind === 'compact' || (kind === 'insert' && !pathsHash));
  return base.version + harmless.length === table.version;
}

function fits(table: TargetTable | undefined, columns: ExpectedColumns): boolean {
  if (!table) return true;
  return columns.follows ? canFollow(table, columns) : hasColumns(table, columns);
}

/** A load may replace only columns that are still provisional, since others have values. */
const hasColumns = (table: TargetTable, { written, replaces, version }: ExpectedColumns): boolean =>
  (replaces ? version === table.version : isSameLayout(written, table)) &&
  table.columns.every(({ id }) => hasColumn(written, id) || provisionalIds(table).includes(id));

/** The rows may have changed since the load was planned, because it replaces them all. The ids of its new columns must still be unused. */
const canFollow = (table: TargetTable, { written, replaces = written, follows }: ExpectedColumns): boolean =>
  (table.hasProgram === true || follows === 'always') &&
  isSameLayout(replaces, table) &&
  written.columns.every(({ id }) => hasColumn(table, id) || !table.pastColumns.some((past) => hasColumn(past, id)));
