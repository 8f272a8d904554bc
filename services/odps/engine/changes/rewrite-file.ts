/** Applies `update`, `delete` or `merge` to one file of a table, in the ODPS process or in a task. */

import { quotedName } from '../../../datasets/client.ts';
import { inBatch } from '../../core/batches.ts';
import { castToType } from '../../core/column-form.ts';
import type { TableLayout } from '../../core/load-target.ts';
import type { TableFile } from '../../core/stored-table.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import { differsSql, type FileWorkspace, type Upload, uploadAndRemove, withFileRows } from '../../tasks/file-rows.ts';
import { positionsToMark, writeVector } from '../../tasks/write-vector.ts';
import type { AssignedColumn } from '../check-values.ts';
import { ROW_COLUMN } from '../target.ts';
import { columnRange, writeFiles } from '../write-files.ts';
import { ACTION } from './matching-rows.ts';

/** An action on existing rows. `assigned` has the result columns with the new values, and is empty for a delete. */
export interface Rewrite {
  index: number;
  assigned: readonly AssignedColumn[];
}

export interface RowRewrite {
  table: TableLayout;
  rewrites: readonly Rewrite[];
  returns: boolean;
  /** The batches of the files that have one, by path. */
  batches?: Record<string, string | undefined>;
  /** The files that may get a deletion vector, by path. */
  markable?: Record<string, TableFile>;
  /** Asks for `WrittenFiles.changesNothing`. */
  comparesValues?: boolean;
}

export interface WrittenFiles {
  /** In Pangu, but not yet part of a table version. */
  add: TableFile[];
  /** With `returns`: files with only the changed rows. */
  returned: TableFile[];
  /** For a merge of a job: the files that it replaces. */
  remove?: string[];
  /** For the kept table of a task: the new vectors, by the paths of the files that they replace. */
  marked?: Record<string, TableFile>;
  /** Each matching row is known to keep its values. */
  changesNothing?: boolean;
  /** For a merge of a job: checksums of all new rows, and of those that have a match. */
  checksums?: { all: string; matched: string } | undefined;
}

/**
 * Marks the matching rows and writes their new values, or writes the whole file again if much of it changes.
 * @param source.changes a relation with the number, action and new values of each matching row
 */
export async function rewriteFile(
  workspace: FileWorkspace,
  { table, rewrites, returns, batches, markable, comparesValues }: RowRewrite,
  source: { path: string; size: number; changes: string },
  upload: Upload,
): Promise<WrittenFiles> {
  const [{ connection, directory }, { columns }, row] = [workspace, table, quotedName(ROW_COLUMN)];
  const save = (written: TableFile[]): Promise<TableFile[]> => uploadAndRemove(upload, inBatch(written, batches?.[source.path]));
  const hasRow = async (query: string): Promise<boolean> =>
    (await connection.runAndReadAll(`select 1 ${query} limit 1`)).currentRowCount > 0;

  const file = markable?.[source.path];
  const positions = await positionsToMark(workspace, file, source.changes);
  const hasDeletes = await hasRow(`from ${source.changes} where ${isDeleted(rewrites)}`);
  const narrowed = positions && hasDeletes ? await withFirstDays(workspace, file!, columns, source.changes) : file;
  const vectors = positions ? await save([await writeVector(workspace, narrowed!, positions)]) : [];
  if (positions && !returns && rewrites.every(({ assigned }) => assigned.length === 0)) return { add: vectors, returned: [] };

  return withFileRows(workspace, { files: [source], columns, positions }, async (old) => {
    const joined = `from ${old} as old ${positions ? '' : 'left'} join ${source.changes} as chosen on chosen.${row} = old.${row}`;
    const newRows = `select ${columns.map((column) => newValue(column, rewrites))} ${joined}`;
    const saveRows = async (condition: string): Promise<TableFile[]> =>
      save(await writeFiles(connection, `${newRows} where ${condition}`, table, directory));
    const differs = columns.map((column) => differsSql(`old.${quotedName(column.name)}`, newValue(column, rewrites)));
    return {
      add: [...vectors, ...(await saveRows(`(${isDeleted(rewrites)}) is not true`))],
      returned: returns ? await saveRows(`${ACTION} is not null`) : [],
      changesNothing: comparesValues && !hasDeletes && !(await hasRow(`${joined} where ${ACTION} is not null and true in (${differs})`)),
    };
  });
}

/** Raises the minimum of each column of dates to that of the rows that stay. A repair tells from it that old days were deleted. */
async function withFirstDays(workspace: FileWorkspace, file: TableFile, all: readonly TableColumn[], changes: string): Promise<TableFile> {
  const columns = all.filter(({ id }) => /^\d{4}-\d\d-\d\d/.test(file.ranges?.[id]?.min ?? ''));
  if (columns.length === 0) return file;
  const selected = columns.map(({ name }) => `min(${quotedName(name)})::varchar`);
  const answer = await withFileRows(workspace, { files: [file], columns }, (rows) =>
    workspace.connection.runAndReadAll(`select ${selected} from ${rows} anti join ${changes} using (${quotedName(ROW_COLUMN)})`),
  );
  const [ranges, found] = [{ ...file.ranges }, answer.getRows()[0] as (string | null)[]];
  for (const [i, { id }] of columns.entries()) ranges[id] = columnRange(ranges[id]!.nulls, found[i] ?? undefined, ranges[id]!.max);
  return { ...file, ranges };
}

export const isDeleted = (rewrites: readonly Rewrite[]): string => hasAction(rewrites.filter(({ assigned }) => assigned.length === 0));

export const hasAction = (rewrites: readonly Rewrite[]): string =>
  rewrites.length === 0 ? 'false' : `${ACTION} in (${rewrites.map(({ index }) => index)})`;

function newValue(column: TableColumn, rewrites: readonly Rewrite[]): string {
  const old = `old.${quotedName(column.name)}`;
  const cases = rewrites.flatMap(({ index, assigned }) =>
    assigned
      .filter(({ to }) => to.id === column.id)
      .map(({ name }) => ({ index, value: castToType(`chosen.${quotedName(name)}`, column.type) })),
  );
  if (cases.length === 0) return old;
  const choose = (values: readonly (string | number)[]): string =>
    `case ${ACTION} ${cases.map(({ index }, i) => `when ${index} then ${values[i]}`).join(' ')} else ${values.at(-1)} end`;
  const values = [...cases.map(({ value }) => value), old];
  // DuckDB has no `case` for arrays, so it only chooses their position in a list.
  return /\[\d+\]/.test(column.type) ? `[${values.join(', ')}][${choose(values.map((_, i) => i + 1))}]` : choose(values);
}
