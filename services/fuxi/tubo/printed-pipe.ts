/** Tubo's side of the named pipe for the stdout and stderr of a runner (a container's process). Tubo reads it when the runner is too busy to. */
import { execFile } from 'node:child_process';
import { constants } from 'node:fs';
import { chown, type FileHandle, mkdir, open, readdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { withPinned } from '../../base/untrusted-files.ts';
import { endPartsDirectory } from '../runner/attempt-log.ts';

const READ_BYTES = 64 * 1024;

export class PrintedPipe {
  /** The write end, which the runner gets as stdout and stderr. */
  readonly input: FileHandle;
  /** The read end, which the runner gets as `PRINTED_FD`. */
  readonly output: FileHandle;

  private constructor(input: FileHandle, output: FileHandle) {
    this.input = input;
    this.output = output;
  }

  static async create(path: string): Promise<PrintedPipe> {
    await promisify(execFile)('mkfifo', ['-m', '600', path]);
    // Scripts reopen the pipe as /dev/stderr. In a sandbox they run as the owner of `work`, so that user must own it.
    const { uid, gid } = await stat(join(dirname(path), 'work'));
    await chown(path, uid, gid);
    const output = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    return new PrintedPipe(await open(path, 'w'), output);
  }

  /** @returns the next bytes that the runner has not read itself; empty if there are none */
  async read(): Promise<Buffer> {
    // A non-blocking read fails if the pipe is empty.
    const next = await this.output.read(Buffer.allocUnsafe(READ_BYTES), 0, READ_BYTES, null).catch(() => undefined);
    return next ? next.buffer.subarray(0, next.bytesRead) : Buffer.alloc(0);
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.input.close(), this.output.close()]);
  }
}

/** Appends output that the runner did not read from its pipe to the attempt's log, or to the last part if the log continues in parts. @param uid the sandbox user, who may append more */
export async function addToLog(logFile: string, bytes: Uint8Array, uid?: number): Promise<void> {
  if (bytes.length === 0) return;
  const parts = (await readdir(endPartsDirectory(logFile)).catch(() => [])).map(Number);
  if (parts.length === 0) return await append(logFile, bytes, uid);
  const directory = endPartsDirectory(join(await realpath(dirname(logFile)), basename(logFile)));
  await withPinned(directory, 'directory', (pinned) => append(join(pinned, String(Math.max(...parts))), bytes));
}

async function append(path: string, bytes: Uint8Array, uid?: number): Promise<void> {
  const file = await openOwnFile(path);
  try {
    const found = await file.stat();
    if (!found.isFile() || found.nlink !== 1) return;
    if (uid !== undefined) await file.chown(uid, uid);
    await file.appendFile(bytes);
  } finally {
    await file.close();
  }
}

/** Opens without following symlinks: sandboxed programs can write to this directory, and may have planted one. */
export async function openOwnFile(path: string): Promise<FileHandle> {
  const flags = constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  try {
    return await open(path, flags);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    await mkdir(dirname(path), { recursive: true });
    return open(path, flags | constants.O_CREAT | constants.O_EXCL, 0o600);
  }
}
