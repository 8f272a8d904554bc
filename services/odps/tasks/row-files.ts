/** The two sides of a comparison of rows. They are read a few files at a time, so the local disk need not hold a whole table. */

import type { TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { batchesOf } from '../loads/stage-files.ts';
import { type FileWorkspace, withFileRows } from './file-rows.ts';
import { FILE } from './remove-rows.ts';

export interface RowFiles {
  /** None of them is empty. */
  files: readonly TableFile[];
  /** @default they are in Pangu */
  isLocal?: boolean;
}

export interface ComparedRows {
  columns: TableColumn[];
  old: RowFiles;
  fresh: RowFiles;
}

export const rowsOf = (files: readonly TableFile[]): number => files.reduce((sum, { rows }) => sum + rows, 0);

/** Like `withFileRows`, for each batch of the files. The row ids count all files. */
export async function forEachBatch(
  workspace: FileWorkspace,
  { files, isLocal }: RowFiles,
  columns: readonly TableColumn[],
  use: (rows: string, groupRows: number) => Promise<unknown>,
): Promise<void> {
  for (const batch of batchesOf(files)) {
    const first = files.indexOf(batch[0]!);
    await withFileRows(workspace, { files: batch, columns, isLocal }, (view, groupRows) =>
      use(`(select * replace (${FILE} + ${first} as ${FILE}) from ${view})`, groupRows),
    );
  }
}
