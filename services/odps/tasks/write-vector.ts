/** Marks rows of one file as deleted. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { vectorAt, vectorEnding } from '../../base/deletion-vectors.ts';
import { newId } from '../../base/ids.ts';
import { emptyVector, markDeleted, quotedName, readFooter, readFooterBytes, readVector } from '../../datasets/client.ts';
import { prefersVector } from '../core/deleted-share.ts';
import type { TableFile } from '../core/stored-table.ts';
import { columnRanges } from '../core/table-columns.ts';
import { ROW_COLUMN } from '../engine/target.ts';
import type { Workspace } from '../loads/plan-load.ts';
import { type FileWorkspace, readableFiles } from './file-rows.ts';

/** The positions in a relation of row ids, ascending. Undefined if the file should be written again instead. */
export async function positionsToMark(
  { connection }: Workspace,
  file: TableFile | undefined,
  rowIds: string,
): Promise<number[] | undefined> {
  if (!file) return undefined;
  const [count] = (await connection.runAndReadAll(`select count(*)::double from ${rowIds}`)).getRows()[0]!;
  if (!prefersVector(file, count as number)) return undefined;
  const found = await connection.runAndReadAll(`select ${quotedName(ROW_COLUMN)}::double from ${rowIds} order by all`);
  return found.getColumns()[0] as number[];
}

/** Writes the local file that takes this one's place. Like a rewritten file, it has the statistics of columns, but no tags. */
export async function writeVector({ pangu, directory }: FileWorkspace, file: TableFile, positions: readonly number[]): Promise<TableFile> {
  const before = vectorAt(file.path) ?? { dataFile: file.path, dataBytes: file.size, deletedRows: 0 };
  const readable = readableFiles(pangu, [file])[0]!;
  const vector = (await readVector(readable)) ?? emptyVector(readFooter(await readFooterBytes(readable)), file.size);
  markDeleted(vector, before.dataBytes, positions);
  const path = join(directory, newId() + vectorEnding({ ...before, deletedRows: before.deletedRows + positions.length }));
  await writeFile(path, await promisify(gzip)(vector));
  const ranges = columnRanges(file.ranges);
  return { path, size: before.dataBytes + vector.length, rows: file.rows - positions.length, partition: file.partition, ranges };
}
