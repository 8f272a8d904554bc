import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { TABLES_DIRECTORY, vectorEndingOf } from '../../base/deletion-vectors.ts';
import { newId } from '../../base/ids.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { PendingFiles } from './pending-files.ts';

export { TABLES_DIRECTORY };

const FILES_AT_ONCE = 4;

/** Gives new files their paths in a table's directory. */
export function withTablePaths(tableId: string, files: readonly TableFile[]): TableFile[] {
  // File names start with the time, because a version's files are read in path order, which should match the order of a transaction's inserts.
  const batch = newId(String(Date.now()));
  return files.map((file, i) => ({
    ...file,
    path: `${TABLES_DIRECTORY}/${tableId}/${batch}-${String(i).padStart(6, '0')}${vectorEndingOf(file.path) ?? '.parquet'}`,
  }));
}

/** Uploads local Parquet files to a table's directory in Pangu, or moves files there. They are invisible until a table version publishes them. */
export async function storeFiles(
  { pangu, pending }: { pangu: Pick<PanguClient, 'createWriteStream' | 'rename'>; pending: PendingFiles },
  tableId: string,
  files: readonly TableFile[],
  signal: AbortSignal,
  from?: 'pangu',
): Promise<TableFile[]> {
  const stored = withTablePaths(tableId, files);
  const paths = stored.map(({ path }) => path);
  await pending.add(paths);
  try {
    await inParallelUntilFailure(files.entries(), FILES_AT_ONCE, ([i, { path }]) =>
      from === 'pangu'
        ? pangu.rename(path, stored[i]!.path)
        : pipeline(createReadStream(path), pangu.createWriteStream(stored[i]!.path, { parents: true, mode: 'wx' }), { signal }),
    );
    signal.throwIfAborted();
    return stored;
  } catch (error) {
    await pending.discard(paths);
    throw error;
  }
}
