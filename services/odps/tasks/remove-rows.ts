/** Removes rows from a table's files: by a deletion vector, or by writing a file's other rows again. */

import { mapInParallel } from '../../base/in-parallel.ts';
import { quotedName } from '../../datasets/client.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { FILE_COLUMN, ROW_COLUMN } from '../engine/target.ts';
import { MERGED_FILE_SIZE, writeFiles } from '../engine/write-files.ts';
import { columnListSql, type FileWorkspace, withFileRows } from './file-rows.ts';
import type { Files } from './table-work.ts';
import { positionsToMark, writeVector } from './write-vector.ts';

export const [FILE, ROW] = [quotedName(FILE_COLUMN), quotedName(ROW_COLUMN)];
const VECTORS_AT_ONCE = 8;

export type MatchedFile = Files[number] & { index: number; firstRow: number };

/** The temporary table `matches` has the id of each row to remove. */
const matchesIn = (index: number): string => `(from matches where ${FILE} = ${index})`;

/** Those of the files, as `withFileRows` has numbered them, that have a row in `matches`. */
export async function matchedFiles({ connection }: FileWorkspace, files: Readonly<Files>): Promise<MatchedFile[]> {
  const found = await connection.runAndReadAll(`select ${FILE}::int, min(${ROW})::double from matches group by all order by all`);
  return (found.getRows() as [number, number][]).map(([index, firstRow]) => ({ ...files[index]!, index, firstRow }));
}

type Markable = Record<string, TableFile> | undefined;
/** Uploads the local files that take the place of this one. */
type Save = (path: string, written: TableFile[]) => Promise<TableFile[]>;

/** @returns the uploaded vector of each file, or undefined if it should be written again instead */
export const markMatches = (
  workspace: FileWorkspace,
  markable: Markable,
  files: readonly MatchedFile[],
  save: Save,
): Promise<(TableFile[] | undefined)[]> =>
  mapInParallel(files, VECTORS_AT_ONCE, async ({ path, index }) => {
    const positions = await positionsToMark(workspace, markable?.[path], matchesIn(index));
    return positions && save(path, [await writeVector(workspace, markable![path]!, positions)]);
  });

/** @returns the uploaded files */
export async function removeMatches(
  workspace: FileWorkspace,
  { columns, markable }: { columns: TableColumn[]; markable: Markable },
  files: readonly MatchedFile[],
  save: Save,
): Promise<TableFile[]> {
  const added = await markMatches(workspace, markable, files, save);
  for (const [i, file] of files.entries()) added[i] ??= await save(file.path, await writeOtherRows(workspace, columns, file));
  return added.flatMap((each) => each!);
}

const writeOtherRows = (workspace: FileWorkspace, columns: TableColumn[], file: MatchedFile): Promise<TableFile[]> =>
  withFileRows(workspace, { files: [file], columns }, (rows, groupRows) => {
    const others = `select ${columnListSql(columns)} from ${rows} anti join ${matchesIn(file.index)} using (${ROW})`;
    return writeFiles(workspace.connection, others, { columns, partitionedBy: [] }, workspace.directory, {
      fileSize: MERGED_FILE_SIZE,
      groupRows,
    });
  });
