import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { newId } from '../../base/ids.ts';
import { inParallel } from '../../base/in-parallel.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { PendingFiles } from './pending-files.ts';
import type { TableFile } from './stored-table.ts';

export const TABLES_DIRECTORY = '/.odps/tables';
const FILES_AT_ONCE = 4;

/** Gives new files their paths in a table's directory. */
export function withTablePaths(tableId: string, files: readonly TableFile[]): TableFile[] {
  // File names start with the time, because a version's files are read in path order, which should match the order of a transaction's inserts.
  const batch = newId(String(Date.now()));
  return files.map((file, i) => ({ ...file, path: `${TABLES_DIRECTORY}/${tableId}/${batch}-${String(i).padStart(6, '0')}.parquet` }));
}

/** Uploads local Parquet files to a table's directory in Pangu. They are invisible until a table version publishes them. */
export async function storeFiles(
  { pangu, pending }: { pangu: Pick<PanguClient, 'createWriteStream'>; pending: PendingFiles },
  tableId: string,
  files: readonly TableFile[],
  signal: AbortSignal,
): Promise<TableFile[]> {
  const stored = withTablePaths(tableId, files);
  const paths = stored.map(({ path }) => path);
  await pending.add(paths);
  const errors: unknown[] = [];
  // Errors are collected, so that all uploads have ended before any file is deleted.
  await inParallel(
    files.entries(),
    FILES_AT_ONCE,
    async ([i, { path }]) => {
      const upload = pangu.createWriteStream(stored[i]!.path, { parents: true, mode: 'wx' });
      await pipeline(createReadStream(path), upload, { signal }).catch((error) => errors.push(error));
    },
    () => !signal.aborted && errors.length === 0,
  );
  if (!signal.aborted && errors.length === 0) return stored;
  await pending.discard(paths);
  throw errors[0] ?? signal.reason;
}
