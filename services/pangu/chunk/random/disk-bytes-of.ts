import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { inParallel } from '../../../base/in-parallel.ts';

const AT_ONCE = 4;
const SECTOR_BYTES = 512;

/** Disk space used by the files of a directory, which may be sparse. The size of a file with several hard links is divided among them. */
export async function diskBytesOf(directory: string): Promise<number> {
  const names = await readdir(directory).catch(() => []);
  let bytes = 0;
  await inParallel(names, AT_ONCE, async (name) => {
    const found = await stat(join(directory, name)).catch(() => undefined); // undefined if deleted meanwhile
    if (found) bytes += (found.blocks * SECTOR_BYTES) / Math.max(1, found.nlink);
  });
  return Math.round(bytes);
}
