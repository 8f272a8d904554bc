/** Works in directories that a user's program may change. A sandboxed one must not lead root elsewhere by replacing an entry with a link. */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, readlink, rm } from 'node:fs/promises';
import { ignoreErrno } from './errno.ts';
import { runProgram } from './run-program.ts';
import { HOUR_MS } from './units.ts';

const canSandbox = process.platform === 'linux' && process.getuid?.() === 0;
/** Linux's flag for a handle that only pins a file. It has no effect on a device, and does not wait for the writer of a pipe. */
const O_PATH = 0o1000_0000;

/** Flags that neither follow a link, nor wait for the writer of a pipe. */
export const UNTRUSTED_READ = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** Calls `use` with a path that keeps naming the same file. @returns undefined if `realPath` is gone, has another kind, or leads through a link */
export async function withPinned<T>(
  realPath: string,
  kind: 'file' | 'directory',
  use: (path: string) => Promise<T>,
): Promise<T | undefined> {
  if (!canSandbox) return await use(realPath);
  const handle: FileHandle | undefined = await open(realPath, O_PATH | constants.O_NOFOLLOW).catch(
    ignoreErrno('ENOENT', 'ENOTDIR', 'ELOOP'),
  );
  if (!handle) return undefined;
  try {
    const pinned = `/proc/self/fd/${handle.fd}`;
    const [actual, stats] = await Promise.all([readlink(pinned), handle.stat()]);
    // A file that has just been replaced by a rename is still a valid version.
    const isInPlace = actual === realPath || actual === `${realPath} (deleted)`;
    return isInPlace && (kind === 'file' ? stats.isFile() : stats.isDirectory()) ? await use(pinned) : undefined;
  } finally {
    await handle.close();
  }
}

/** Removes a directory, if it exists. The system's `rm` descends by handles, and Node's by paths. */
export async function removeUntrusted(path: string): Promise<void> {
  if (!canSandbox) await rm(path, { recursive: true, force: true, maxRetries: 3 });
  else if (await lstat(path).catch(ignoreErrno('ENOENT'))) await runProgram('rm', ['-rf', '--', path], { timeoutMs: HOUR_MS });
}
