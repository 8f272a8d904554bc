/**
 * Copies the files of the node's program directories into the working directory of a task's command, so that `["awk", "-f", "map.awk"]` works and
 * scripts find the files next to them. They are copies, because a program may overwrite any file there. Beyond the limits they are symbolic links,
 * because copying gigabytes would delay the container.
 */
import { constants } from 'node:fs';
import { copyFile, lstat, mkdir, readdir, stat, symlink } from 'node:fs/promises';
import { join } from 'node:path';

export interface CopyLimits {
  files: number;
  bytes: number;
}

/** Copying this much takes a few hundredths of a second. */
const LIMITS: CopyLimits = { files: 500, bytes: 16 * 2 ** 20 };

/** If several directories have a file with the same name, the first directory wins. Files near the top are copied first. */
export async function copyPrograms(directories: readonly string[], into: string, limits: CopyLimits = LIMITS): Promise<void> {
  let { files, bytes } = limits;
  const waiting = directories.map((from) => ({ from, to: into }));
  for (let next = waiting.shift(); next; next = waiting.shift()) {
    for (const entry of await entriesOf(next.from)) {
      const [from, to] = [join(next.from, entry.name), join(next.to, entry.name)];
      if (entry.isDirectory() && files > 0) {
        if (await makeDirectory(to)) waiting.push({ from, to });
        continue;
      }
      const size = entry.isFile() ? (await stat(from)).size : 0;
      const copied = entry.isFile() && files > 0 && size <= bytes;
      await ignoreExisting(copied ? copyFile(from, to, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE) : symlink(from, to));
      if (!copied) continue;
      files--;
      bytes -= size;
    }
  }
}

/** A missing program directory counts as empty. */
async function entriesOf(directory: string) {
  try {
    return await readdir(directory, { withFileTypes: true });
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(codeOf(error))) return [];
    throw error;
  }
}

/** @returns false if the name is taken by a file, or by a link into another program directory, which must not be written to. */
async function makeDirectory(path: string): Promise<boolean> {
  await ignoreExisting(mkdir(path));
  return (await lstat(path)).isDirectory();
}

async function ignoreExisting(making: Promise<unknown>): Promise<void> {
  await making.catch((error) => {
    if (codeOf(error) !== 'EEXIST') throw error;
  });
}

const codeOf = (error: unknown): string => String((error as NodeJS.ErrnoException).code);
