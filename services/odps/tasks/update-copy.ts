/** Makes the copy of a mirrored table equal to the rows of its source, in a container. It writes only the rows that differ. */

import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { newId } from '../../base/ids.ts';
import { quoted, quotedName } from '../../datasets/client.ts';
import type { CopyWorkspace, RowStream, SourceChanges } from '../../fuxi/engine-contract.ts';
import type { Copy, FileChanges } from '../copies-contract.ts';
import { knownColumn } from '../core/alter-columns.ts';
import { isMarkable } from '../core/deleted-share.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { storableColumns } from '../engine/new-columns.ts';
import { MERGED_FILE_SIZE, writeFiles } from '../engine/write-files.ts';
import { followColumns } from '../loads/follow-program.ts';
import { uploadFiles } from '../loads/stage-files.ts';
import type { TableFile } from '../store/stored-table.ts';
import { uploadAndRemove, withFileRows } from './file-rows.ts';
import { FILE, type MatchedFile, matchedFiles, ROW, removeMatches } from './remove-rows.ts';

export { isSameLayout } from '../core/load-target.ts';
export { earlierTypeNotes } from '../engine/new-columns.ts';
export { asTaskError } from './do-table-work.ts';

export const NO_CHANGES: FileChanges = { add: [], remove: [], addedRows: 0, removedRows: 0 };

export const rowsOf = (files: readonly TableFile[]): number => files.reduce((sum, { rows }) => sum + rows, 0);

/** The columns of the copy for these of its source. One that stays as it is keeps its id. */
export async function copyColumns(
  workspace: CopyWorkspace,
  copy: Copy | undefined,
  source: readonly Omit<TableColumn, 'id'>[],
): Promise<TableColumn[]> {
  const wanted = await storableColumns(workspace, source, async () => workspace.allowsPortable);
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

/** Compares all rows, which need no key, and may repeat. @param local the source's rows. @returns undefined if most of the copy must go anyway */
export async function applyDifference(workspace: CopyWorkspace, copy: Copy, local: TableFile[]): Promise<FileChanges | undefined> {
  const [{ connection }, { columns, files }] = [workspace, copy];
  if (files.length + local.length === 0) return NO_CHANGES;
  if (files.length === 0 || local.length === 0) return undefined;
  const numbered = `(select *, row_number() over () as ${ROW} from ${localRowsSql(columns, local)})`;
  await connection.run(`create temp table new_rows as select ${ROW}, ${hashSql(columns)} as hash from ${numbered}`);
  await withFileRows(workspace, { files, columns }, (rows) =>
    connection.run(`create temp table old_rows as select ${FILE}, ${ROW}, ${hashSql(columns)} as hash from ${rows}`),
  );
  const surplusOf = (rows: string, sign: number): string =>
    `select ${rows}.* from ${rows} join surplus using (hash) where ${sign} * surplus > 0 qualify row_number() over (partition by hash) <= abs(surplus)`;
  await connection.run(
    `create temp table surplus as select hash, sum(side)::bigint as surplus
       from (select hash, 1 as side from new_rows union all select hash, -1 from old_rows) group by hash having surplus <> 0;
     create temp table matches as ${surplusOf('old_rows', -1)} order by 1`,
  );
  const removedRows = await count(workspace, 'matches');
  if (2 * removedRows > rowsOf(files)) return undefined;
  const hasNewRows = rowsOf(local) + removedRows > rowsOf(files);
  const added = `select * exclude (${ROW}) from ${numbered} semi join (${surplusOf('new_rows', 1)}) using (${ROW})`;
  const fresh = hasNewRows ? await writeRows(workspace, columns, added) : [];
  return replaceMatches(workspace, copy, await matchedFiles(workspace, files), fresh, removedRows);
}

/** With the changed rows, the copy has every key of the source. So it has deleted rows exactly if it has more. @returns undefined if the counts still differ */
export async function applyChanges(
  workspace: CopyWorkspace,
  copy: Copy,
  { key, local, rows, allKeys }: SourceChanges,
): Promise<FileChanges | undefined> {
  const [{ connection }, { columns, files }] = [workspace, copy];
  const toRemove = rowsOf(files) + rowsOf(local) - rows;
  if (toRemove === 0 && local.length === 0) return NO_CHANGES;
  if (files.length === 0) return toRemove === 0 ? replaceMatches(workspace, copy, [], local, 0) : undefined;

  const keyColumns = key.map((name) => knownColumn(columns, name));
  const using = `using (${key.map(quotedName)})`;
  const hasDeletes = await withFileRows(workspace, { files, columns: keyColumns }, async (old) => {
    const replaced = local.length > 0 ? `semi join ${localRowsSql(columns, local)} ${using}` : 'limit 0';
    await connection.run(`create temp table matches as select ${FILE}, ${ROW} from ${old} ${replaced}`);
    if ((await count(workspace, 'matches')) === toRemove) return false;
    await allKeys((query) => connection.run(`create temp table keys as ${query}`));
    await connection.run(`insert into matches select ${FILE}, ${ROW} from ${old} anti join keys ${using}`);
    return true;
  });
  if (hasDeletes && (await count(workspace, 'matches')) !== toRemove) return undefined;
  const matched = await matchedFiles(workspace, files);
  const mayBeSame = !hasDeletes && toRemove === rowsOf(local);
  if (mayBeSame && (await haveSameRows(workspace, columns, matched, local))) return NO_CHANGES;
  return replaceMatches(workspace, copy, matched, local, toRemove);
}

/** A row is read again while an older transaction stays open, and after an update that has changed no value. */
async function haveSameRows(workspace: CopyWorkspace, columns: TableColumn[], files: MatchedFile[], local: TableFile[]): Promise<boolean> {
  const { connection } = workspace;
  await connection.run(`create temp table new_rows as select ${hashSql(columns)} as hash from ${localRowsSql(columns, local)}`);
  const isSameIn = (file: MatchedFile, chosen: string, positions?: number[]): Promise<boolean> =>
    withFileRows(workspace, { files: [file], columns, positions }, async (rows) => {
      const old = `select ${hashSql(columns)} as hash from ${rows} where ${ROW} ${chosen}`;
      return (await count(workspace, `(from (${old}) anti join new_rows using (hash) limit 1)`)) === 0;
    });
  // Most changes show in the first row.
  if (!(await isSameIn(files[0]!, `= ${files[0]!.firstRow}`, [files[0]!.firstRow]))) return false;
  for (const file of files) if (!(await isSameIn(file, `in (select ${ROW} from matches where ${FILE} = ${file.index})`))) return false;
  return true;
}

async function replaceMatches(
  workspace: CopyWorkspace,
  { columns, files }: Copy,
  matched: MatchedFile[],
  local: TableFile[],
  removedRows: number,
): Promise<FileChanges> {
  const markable = Object.fromEntries(workspace.mayWriteVectors ? files.filter(isMarkable).map((file) => [file.path, file]) : []);
  const [kept, added] = await Promise.all([
    removeMatches(workspace, { columns, markable }, matched, (_, written) => upload(workspace, written)),
    upload(workspace, local),
  ]);
  return { add: [...kept, ...added], remove: matched.map(({ path }) => path), addedRows: rowsOf(local), removedRows };
}

const count = async ({ connection }: CopyWorkspace, rows: string): Promise<number> =>
  Number((await connection.runAndReadAll(`select count(*) from ${rows}`)).value(0, 0));

const localRowsSql = (columns: readonly TableColumn[], files: readonly TableFile[]): string =>
  `read_parquet([${files.map(({ path }) => quoted(path))}], hive_partitioning = false) as local (${columns.map(({ name }) => quotedName(name))})`;

/** 128 bits of SHA-256, so that not even a chosen text gives two rows the same hash. */
function hashSql(columns: readonly TableColumn[]): string {
  const fields = columns.map(({ name, type }) => {
    const text = `${quotedName(name)}::${type}::varchar`;
    // Formatting a time in its zone is slow.
    const value = type === 'TIMESTAMP WITH TIME ZONE' ? `coalesce(epoch_us(${quotedName(name)})::varchar, ${text})` : text;
    return `strlen(${value}), ':', ${value}, ','`;
  });
  return `left(sha256(concat(${fields.join(', ')})), 32)::uuid`;
}
