/** Collects the small files of many tables, and uploads them together, so that Pangu's master combines their calls. */

import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { newId } from '../../base/ids.ts';
import type { UploadSet } from '../../fuxi/engine-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import { copyToPangu, withStoredPath } from '../loads/stage-files.ts';
import { sizeOfFiles } from './table-work.ts';

/** Bounds the local space of the files that wait. */
const WAITING_BYTES_MAX = 16 << 20;

/** @param directory where the files wait, on the disk on which they are written. @param to their directory in Pangu */
export function createUploadSet(pangu: PanguClient, directory: string, to: string): UploadSet {
  const waiting: { path: string; size: number; storedPath: string }[] = [];

  async function flush(): Promise<void> {
    const local = waiting.splice(0);
    const stored = local.map(({ storedPath, size }) => ({ path: storedPath, size }));
    await copyToPangu(pangu, local, stored).finally(() => Promise.all(local.map(({ path }) => rm(path))));
  }

  async function add(files: TableFile[]): Promise<TableFile[]> {
    const added = files.map((file) => withStoredPath(file, to));
    for (const [i, file] of files.entries()) {
      const path = join(directory, newId('waiting'));
      await rename(file.path, path);
      waiting.push({ path, size: file.size, storedPath: added[i]!.path });
    }
    if (sizeOfFiles(waiting) > WAITING_BYTES_MAX) await flush();
    return added;
  }

  return { add, flush };
}
