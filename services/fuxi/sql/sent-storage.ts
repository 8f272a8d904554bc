import { constants, type FileHandle, open } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Storage } from '../../datasets/files/input-files.ts';
import type { OpenFile } from '../../datasets/files/with-vector.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

/** Gives the table readers the files that were sent with a job, by their relative paths. */
export async function sentStorage(
  { pangu, workDirectory }: RunnerServices,
  openHandle: (path: string) => Promise<FileHandle> = open,
): Promise<Storage> {
  const openFile = (path: string): OpenFile => ({
    async read(position, length) {
      const file = await openHandle(resolve(workDirectory, path));
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, position).finally(() => file.close());
      return buffer.subarray(0, bytesRead);
    },
    close: async () => {},
  });
  return { pangu: await pangu(), objects: () => Promise.reject(new Error('a sent file is no object')), open: openFile };
}

/** Keeps the file's access time, which tells whether the task has read it (tubo/file-reads.ts). Only the owner can do so, and only on Linux. */
export const openUnobserved = (path: string): Promise<FileHandle> =>
  open(path, constants.O_RDONLY | constants.O_NOATIME).catch(() => open(path));
