/** Makes the copy of a mirrored table equal to the rows of its source, in a container. It writes only the rows that differ. */

import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { newId } from '../../base/ids.ts';
import { quoted, quotedName } from '../../datasets/client.ts';
import type { CopyWorkspace, RowStream, SourceChanges, UploadSet } from '../../fuxi/engine-contract.ts';
import type { Copy, FileChanges } from '../copies-contract.ts';
import { knownColumn } from '../core/alter-columns.ts';
import { needsPortableForm } from '../core/column-form.ts';
import { markableFiles } from '../core/deleted-share.ts';
import type { TableFile } from '../core/stored-table.ts';
import { isOrdered, type TableColumn } from '../core/table-columns.ts';
import { storableColumns } from '../engine/new-columns.ts';
import { MERGED_FILE_SIZE, writeFiles } from '../engine/write-files.ts';
import { followColumns } from '../loads/follow-program.ts';
import { uploadFiles } from '../loads/stage-files.ts';
import { type DifferenceWriter, newRowHash, type RowDifference, writeDifference } from './compare-rows.ts';
import { matchDeletedKeys } from './deleted-keys.ts';
import { columnListSql, countOf, uploadAndRemove, withFileRows } from './file-rows.ts';
import { FILE, type MatchedFile, matchedFiles, ROW, removeMatches } from './remove-rows.ts';
import { rowsOf } from './row-files.ts';

export { isSameLayout } from '../core/load-target.ts';
export { asTaskError } from './do-table-work.ts';
export { createUploadSet } from './upload-set.ts';
export { rowsOf };

export const NO_CHANGES: FileChanges = { add: [], remove: [], addedRows: 0, removedRows: 0 };

/** The columns of the copy for these of its source. One that stays as it is keeps its id. */
export async function copyColumns(
  workspace: CopyWorkspace,
  copy: Copy | undefined,
  source: readonly Omit<TableColumn, 'id'>[],
): Promise<TableColumn[]> {
  const wanted = await storableColumns(workspace, source);
  const numbered = copy
    ? followColumns({ columns: copy.columns, past: copy.pastColumns }, wanted)
    : wanted.map((column, i): TableColumn => ({ ...column, id: i + 1 }));
  return numbered.map(({ id, name, type, isPortable, key, isRetyped }, i) => ({
    id,
    name,
    type,
    isPortable,
    key,
    isRetyped,
    comment: source[i]!.comment,
  }));
}

/** @returns local files */
export async function storeRows(workspace: CopyWorkspace, columns: TableColumn[], stream: RowStream): Promise<TableFile[]> {
  let files: TableFile[] = [];
  await stream(async (query) => (files = await writeRows(workspace, columns, query)));
  return files;
}

export const writeRows = ({ connection, directory }: CopyWorkspace, columns: TableColumn[], query: string): Promise<TableFile[]> =>
  writeFiles(connection, query, { columns, partitionedBy: [] }, directory, { fileSize: MERGED_FILE_SIZE, limitsGroupBytes: true });

export const upload = ({ pangu, to, signal }: CopyWorkspace, local: TableFile[]): Promise<TableFile[]> =>
  uploadAndRemove((files) => uploadFiles(pangu, files, to, signal), local);

export async function download({ pangu, directory }: CopyWorkspace, stored: readonly TableFile[]): Promise<TableFile[]> {
  const local = stored.map((file) => ({ ...file, path: join(directory, newId()) }));
  for (const [i, { path }] of stored.entries()) await pipeline(pangu.createReadStream(path), createWriteStream(local[i]!.path));
  return local;
}

export const replacing = (copy: Copy | undefined, add: TableFile[]): FileChanges => ({
  add,
  remove: 'all',
  addedRows: rowsOf(add),
  removedRows: rowsOf(copy?.files ?? []),
});

export function compareWithLocal(
  workspace: CopyWorkspace,
  { columns, files }: Pick<Copy, 'columns' | 'files'>,
  local: TableFile[],
  wanted: Pick<DifferenceWriter, 'isFew' | 'keepsOrder'>,
): Promise<RowDifference | undefined> {
  const { pangu, to, signal } = workspace;
  const writer: DifferenceWriter = {
    ...wanted,
    markable: markableFiles(files),
    upload: (written) => uploadFiles(pangu, written, to, signal),
  };
  return writeDifference(workspace, { columns, old: { files }, fresh: { files: local, isLocal: true } }, writer);
}

/** Compares all rows. @param local the source's rows. @returns undefined if most of the copy must go anyway */
export async function applyDifference(workspace: CopyWorkspace, copy: Copy, local: TableFile[]): Promise<FileChanges | undefined> {
  if (copy.files.length + local.length === 0) return NO_CHANGES;
  if (copy.files.length === 0 || local.length === 0) return undefined;
  return compareWithLocal(workspace, copy, local, { isFew: ({ removedRows }) => 2 * removedRows <= rowsOf(copy.files) });
}

/** With the changed rows, the copy has every key of the source. So it has deleted rows exactly if it has more. @returns undefined if the counts still differ */
export async function applyChanges(
  workspace: CopyWorkspace,
  copy: Copy,
  { key, local, rows, keys }: SourceChanges,
  uploads: UploadSet,
): Promise<FileChanges | undefined> {
  const [{ connection }, { columns, files }] = [workspace, copy];
  const toRemove = rowsOf(files) + rowsOf(local) - rows;
  if (toRemove === 0 && local.length === 0) return NO_CHANGES;
  const replace = async (matched: MatchedFile[]): Promise<FileChanges> => {
    const kept = await removeMatches(workspace, { columns, markable: markableFiles(files) }, matched, (_, written) => uploads.add(written));
    const add = [...kept, ...(await uploads.add(local))];
    return { add, remove: matched.map(({ path }) => path), addedRows: rowsOf(local), removedRows: toRemove };
  };
  if (files.length === 0) return toRemove === 0 ? replace([]) : undefined;

  const keyColumns = key.map((name) => knownColumn(columns, name));
  const using = `using (${key.map(quotedName)})`;
  const changed = local.length > 0 && localRowsSql(columns, local);
  const hasDeletes = await withFileRows(workspace, { files, columns: keyColumns }, async (old) => {
    const replaced = changed ? `semi join ${changed} ${using}` : 'limit 0';
    await connection.run(`create temp table matches as select ${FILE}, ${ROW} from ${old} ${replaced}`);
    if ((await countOf(workspace, 'matches')) === toRemove) return false;
    const first = quotedName(key[0]!);
    const expected = changed
      ? `(select ${first} from ${old} anti join ${changed} ${using} union all select ${first} from ${changed})`
      : old;
    await matchDeletedKeys(workspace, { old, expected }, key, keys);
    return true;
  });
  if (hasDeletes && (await countOf(workspace, 'matches')) !== toRemove) return undefined;
  const matched = await matchedFiles(workspace, files);
  const mayBeSame = !hasDeletes && toRemove === rowsOf(local);
  if (mayBeSame && (await haveSameRows(workspace, columns, matched, local))) return NO_CHANGES;
  return replace(matched);
}

/** A row is read again while an older transaction stays open, and after an update that has changed no value. */
async function haveSameRows(workspace: CopyWorkspace, columns: TableColumn[], files: MatchedFile[], local: TableFile[]): Promise<boolean> {
  const { connection } = workspace;
  if (await differsInFirstRow(workspace, columns, files[0]!, local)) return false;
  const hashRows = newRowHash(columns);
  await withFileRows(workspace, { files: local, columns, isLocal: true }, (rows) =>
    connection.run(`create temp table new_rows as from ${hashRows(rows, ROW)}`),
  );
  for (const file of files) {
    const differing = await withFileRows(workspace, { files: [file], columns }, (rows) => {
      const old = hashRows(`(from ${rows} where ${ROW} in (select ${ROW} from matches where ${FILE} = ${file.index}))`, ROW);
      return countOf(workspace, `(from ${old} anti join new_rows using (low, high) limit 1)`);
    });
    if (differing > 0) return false;
  }
  return true;
}

/** Most changes show in the simple columns of one row, which takes one row group and no hashes. */
async function differsInFirstRow(workspace: CopyWorkspace, all: TableColumn[], file: MatchedFile, local: TableFile[]): Promise<boolean> {
  const columns = all.filter(({ type }) => isOrdered(type) && !needsPortableForm(type));
  if (columns.length === 0) return false;
  const list = columnListSql(columns);
  return await withFileRows(workspace, { files: [file], columns, positions: [file.firstRow] }, async (rows) => {
    const old = `select ${list} from ${rows} where ${ROW} = ${file.firstRow}`;
    return (await countOf(workspace, `(${old} except select ${list} from ${localRowsSql(all, local)})`)) > 0;
  });
}

const localRowsSql = (columns: readonly TableColumn[], files: readonly TableFile[]): string =>
  `read_parquet([${files.map(({ path }) => quoted(path))}], hive_partitioning = false) as local (${columns.map(({ name }) => quotedName(name))})`;
