import { assertInvariant } from '../../base/assert.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { takeTurn } from '../engine/turns.ts';
import { writeFiles } from '../engine/write-files.ts';
import { columnListSql, type FileWorkspace, type Upload, uploadAndRemove, withFileRows } from './file-rows.ts';
import type { Files } from './table-work.ts';

/** More than any input, so that DuckDB writes one file. */
const FILE_SIZE = '1TB';

/** Writes the live rows of files of one partition as one file. The caller gives it their partition and batch. */
export async function joinFiles(
  workspace: FileWorkspace,
  columns: TableColumn[],
  files: Readonly<Files>,
  upload: Upload,
): Promise<TableFile> {
  const { connection, directory, signal } = workspace;
  const written = await withFileRows(workspace, { files, columns }, (rows, groupRows) => {
    const sizes = { fileSize: FILE_SIZE, ...(files.length === 1 && { groupRows }) };
    return takeTurn(signal, () =>
      writeFiles(connection, `select ${columnListSql(columns)} from ${rows}`, { columns, partitionedBy: [] }, directory, sizes),
    );
  });
  assertInvariant(written.length === 1, `a compaction has written ${written.length} files in place of one`);
  return (await uploadAndRemove(upload, written))[0]!;
}
