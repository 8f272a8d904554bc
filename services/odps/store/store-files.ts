import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { newId } from '../../base/ids.ts';
import { inParallel } from '../../base/in-parallel.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { PendingFiles } from './pending-files.ts';
import type { TableFile } from './stored-table.ts';

export const TABLES_DIRECTORY = '/.odps/tables';
const FILES_AT_ONCE = 4;

/** Copies Parquet files from the local disk to where the files of a table are. Nobody sees them before they are published. */
export async function storeFiles(
  { pangu, pending }: { pangu: Pick<PanguClient, 'createWriteStream'>; pending: PendingFiles },
  tableId: string,
  files: readonly TableFile[],
  signal: AbortSignal,
): Promise<TableFile[]> {
  // Files of one version are read in the order of their paths, and a transaction should keep that of its inserts.
  const batch = newId(String(Date.now()));
  const stored = files.map((file, i) => ({
    ...file,
    path: `${TABLES_DIRECTORY}/${tableId}/${batch}-${String(i).padStart(6, '0')}.parquet`,
  }));
  const paths = stored.map(({ path }) => path);
  await pending.add(paths);
  const errors: unknown[] = [];
  // All uploads have ended before any file is deleted.
  await inParallel(
    files.entries(),
    FILES_AT_ONCE,
    () => !signal.aborted && errors.length === 0,
    async ([i, { path }]) => {
      const upload = pangu.createWriteStream(stored[i]!.path, { parents: true, mode: 'wx' });
      await pipeline(createReadStream(path), upload, { signal }).catch((error) => errors.push(error));
    },
  );
  if (!signal.aborted && errors.length === 0) return stored;
  await pending.discard(paths);
  throw errors[0] ?? signal.reason;
}
