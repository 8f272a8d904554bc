/** Applies `update`, `delete` or `merge` to one file of a table, in the ODPS process or in a task. */

import { createWriteStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parquetQuery, quotedName } from '../../../datasets/client.ts';
import type { PanguClient } from '../../../pangu/contract.ts';
import { inBatch } from '../../core/batches.ts';
import type { TableLayout } from '../../core/load-target.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import type { Workspace } from '../../loads/plan-load.ts';
import type { TableFile } from '../../store/stored-table.ts';
import type { AssignedColumn } from '../check-values.ts';
import { ROW_COLUMN, ROW_ID_COLUMNS } from '../target.ts';
import { writeFiles } from '../write-files.ts';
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
}

export interface WrittenFiles {
  /** In Pangu, but not yet part of a table version. */
  add: TableFile[];
  /** With `returns`: files with only the changed rows. */
  returned: TableFile[];
  /** For a merge of a job: the files that it has written again. */
  remove?: string[];
}

/** @param source.changes a relation with the number, action and new values of each matching row */
export async function rewriteFile(
  pangu: PanguClient,
  { connection, directory }: Workspace,
  { table, rewrites, returns, batches }: RowRewrite,
  source: { path: string; changes: string },
  upload: (local: TableFile[]) => Promise<TableFile[]>,
  signal: AbortSignal,
): Promise<WrittenFiles> {
  const [local, row] = [join(directory, 'whole.parquet'), quotedName(ROW_COLUMN)];
  await pipeline(pangu.createReadStream(source.path), createWriteStream(local), { signal });
  const oldRows = await parquetQuery(connection, [{ path: local, source: source.path }], [...table.columns, ...ROW_ID_COLUMNS]);
  const newRows = `select ${table.columns.map((column) => newValue(column, rewrites))} from (${oldRows.query}) as old
    left join ${source.changes} as chosen on chosen.${row} = old.${row}`;
  const save = async (condition: string): Promise<TableFile[]> => {
    const written = await writeFiles(connection, `${newRows} where ${condition}`, table, directory);
    return upload(inBatch(written, batches?.[source.path])).finally(() => Promise.all(written.map(({ path }) => rm(path))));
  };
  return { add: await save(`(${isDeleted(rewrites)}) is not true`), returned: returns ? await save(`${ACTION} is not null`) : [] };
}

export const isDeleted = (rewrites: readonly Rewrite[]): string => hasAction(rewrites.filter(({ assigned }) => assigned.length === 0));

export const hasAction = (rewrites: readonly Rewrite[]): string =>
  rewrites.length === 0 ? 'false' : `${ACTION} in (${rewrites.map(({ index }) => index)})`;

function newValue(column: TableColumn, rewrites: readonly Rewrite[]): string {
  const old = `old.${quotedName(column.name)}`;
  const cases = rewrites.flatMap(({ index, assigned }) =>
    assigned
      .filter(({ to }) => to.id === column.id)
      .map(({ name }) => `when ${index} then cast(chosen.${quotedName(name)} as ${column.type})`),
  );
  return cases.length === 0 ? old : `case ${ACTION} ${cases.join(' ')} else ${old} end`;
}
