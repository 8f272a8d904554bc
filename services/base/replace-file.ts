import { randomBytes } from 'node:crypto';
import { link, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ignoreErrno } from './errno.ts';

/** Replaces a file atomically, through a synced temporary file: readers see the old or the new contents, even after a power failure. */
export async function replaceFile(path: string, content: string | Uint8Array, { mode = 0o600 }: { mode?: number } = {}): Promise<void> {
  await writeViaTemporary(path, content, mode, (temporary) => rename(temporary, path));
}

/** Like `replaceFile`, but returns false if the file exists. Of several concurrent callers, only one gets true. */
export async function createFile(path: string, content: string | Uint8Array, { mode = 0o600 }: { mode?: number } = {}): Promise<boolean> {
  const writing = writeViaTemporary(path, content, mode, (temporary) => link(temporary, path));
  return (await writing.then(() => true, ignoreErrno('EEXIST'))) ?? false;
}

async function writeViaTemporary(
  path: string,
  content: string | Uint8Array,
  mode: number,
  install: (temporary: string) => Promise<void>,
): Promise<void> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}`);
  try {
    const file = await open(temporary, 'wx', mode);
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    await install(temporary);
  } finally {
    await rm(temporary, { force: true });
  }
  await syncDirectory(dirname(path));
}

/** A new or renamed file is durable only after its directory was synced. */
export async function syncDirectory(path: string | Buffer): Promise<void> {
  const directory = await open(path, 'r');
  await directory.sync().finally(() => directory.close());
}
