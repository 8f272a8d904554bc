import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { vectorAt, vectorEndingOf } from '../../base/deletion-vectors.ts';
import { newId } from '../../base/ids.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { duckDbMessage, withoutSql } from '../../datasets/client.ts';
import { DatasetError } from '../../datasets/contract.ts';
import type { TableRows } from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { SqlError } from '../contract.ts';
import { batchOfFile, inBatch } from '../core/batches.ts';
import type { LoadPlan, RetypedFiles } from '../core/load-change.ts';
import { provisionalIds } from '../core/provisional-columns.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { sqlErrorOf } from '../engine/errors.ts';
import { readableFiles } from '../tasks/file-rows.ts';
import { convertFiles } from './convert-files.ts';
import type { Workspace } from './plan-load.ts';

/** Limits of a batch: the files that are on the local disk together, and are merged. A larger file is a batch of its own. */
const BATCH_BYTES_MAX = 256 * 2 ** 20;
const BATCH_FILES_MAX = 500;
const COPIES_AT_ONCE = 16;

type Files = TableRows['files'];

/** Writes the rows as files of a table, into the Pangu directory `to`. It works in batches, so memory and local disk stay bounded. */
export async function stageFiles(
  pangu: PanguClient,
  { connection, directory: scratch }: Workspace,
  { rows, plan, to }: { rows: TableRows; plan: LoadPlan; to: string },
  signal: AbortSignal,
): Promise<TableFile[]> {
  const staged: TableFile[] = [];
  for (const batch of batchesOf(rows.isEmpty ? [] : rows.files)) {
    const directory = await mkdtemp(join(scratch, 'batch-'));
    const paths = batch.map((_, i) => join(directory, `${String(i).padStart(6, '0')}.parquet`));
    await copyAll(batch, (file, i) => pipeline(bytesOf(pangu, file), createWriteStream(paths[i]!), { signal }));
    const written = await convertFiles({ connection, directory }, paths, rows.columns, plan).catch((error) => {
      signal.throwIfAborted();
      throw conversionError(error, paths, batch);
    });
    for (const file of await uploadFiles(pangu, written, to, signal)) staged.push(file);
    await rm(directory, { recursive: true });
  }
  return staged;
}

const bytesOf = (pangu: PanguClient, file: Files[number]): AsyncIterable<Uint8Array> =>
  vectorAt(file.path) ? readableFiles(pangu, [file])[0]!.read(0, file.size) : pangu.createReadStream(file.path);

export async function uploadFiles(pangu: PanguClient, files: readonly TableFile[], to: string, signal: AbortSignal): Promise<TableFile[]> {
  const stored = files.map((file) => withStoredPath(file, to));
  await copyToPangu(pangu, files, stored, signal);
  return stored;
}

/** A local file, with a new path in the Pangu directory `to`. */
export const withStoredPath = (file: TableFile, to: string): TableFile => ({
  ...file,
  path: `${to}/${newId()}${vectorEndingOf(file.path) ?? ''}`,
});

export const copyToPangu = (pangu: PanguClient, local: Readonly<Files>, stored: Readonly<Files>, signal?: AbortSignal): Promise<void> =>
  copyAll(local, ({ path }, i) =>
    pipeline(createReadStream(path), pangu.createWriteStream(stored[i]!.path, { parents: true, mode: 'wx' }), { signal }),
  );

/** Writes those files of a table again that have values in the provisional columns which the plan replaces. */
export async function rewriteZeros(
  pangu: PanguClient,
  workspace: Workspace,
  { before, plan, to }: { before: StoredTable; plan: LoadPlan; to: string },
  signal: AbortSignal,
): Promise<RetypedFiles> {
  const { columns, version } = before;
  const replaced = provisionalIds(before).filter((id) => plan.layout.columns.every((column) => column.id !== id));
  const files = before.files.filter(({ ranges, rows }) => replaced.some((id) => (ranges?.[id]?.nulls ?? rows) < rows));
  const add: TableFile[] = [];
  for (const batch of new Set(files.map(batchOfFile))) {
    const rows = { files: files.filter((file) => batchOfFile(file) === batch), columns };
    add.push(...inBatch(await stageFiles(pangu, workspace, { rows, plan: { ...plan, partition: [] }, to }, signal), batch));
  }
  return { version, remove: files.map(({ path }) => path), add };
}

/** A retry would meet the same error, so each becomes one that fails the job. It names a file by its path in Pangu. */
function conversionError(cause: unknown, localPaths: readonly string[], batch: Files): unknown {
  const message = withoutSql(duckDbMessage(cause));
  const at = localPaths.findIndex((path) => message.includes(path));
  if (at >= 0) return new DatasetError('InputCorrupt', message.replaceAll(localPaths[at]!, batch[at]!.path), { cause });
  const error = sqlErrorOf(cause);
  return error instanceof SqlError ? error : new DatasetError('StorageFailed', message, { cause });
}

/** Skips files without bytes, which is what an instance without rows may leave. */
export function batchesOf<File extends Files[number]>(files: readonly File[]): File[][] {
  const batches: File[][] = [];
  let bytes = 0;
  for (const file of files.filter(({ size }) => size > 0)) {
    const last = batches.at(-1);
    const fits = last && last.length < BATCH_FILES_MAX && bytes + file.size <= BATCH_BYTES_MAX;
    if (fits) last.push(file);
    else batches.push([file]);
    bytes = (fits ? bytes : 0) + file.size;
  }
  return batches;
}

const copyAll = <File>(files: readonly File[], copy: (file: File, index: number) => Promise<void>): Promise<void> =>
  inParallelUntilFailure(files.entries(), COPIES_AT_ONCE, ([i, file]) => copy(file, i));
