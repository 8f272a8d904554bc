import type { Stats } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { PanguError } from '../../pangu/contract.ts';
import { DatasetError } from '../contract.ts';
import { allocate } from '../core/memory.ts';
import { type FoundFile, versionOf } from '../files-contract.ts';

/** An open file in a shared directory. Each read checks that the file still has the version that the job was planned with. */
export class SharedFile {
  readonly #path: string;
  readonly #handle: FileHandle;
  readonly #version: string;

  constructor(path: string, handle: FileHandle, version: string) {
    this.#path = path;
    this.#handle = handle;
    this.#version = version;
  }

  /** Reads up to `length` bytes; fewer only at the end of the file. */
  async read(position: number, length: number): Promise<Buffer> {
    const block = allocate(length) as Buffer;
    let done = 0;
    try {
      while (done < length) {
        const { bytesRead } = await this.#handle.read(block, done, length - done, position + done);
        if (bytesRead === 0) break;
        done += bytesRead;
      }
      await this.check();
    } catch (error) {
      throw translateFsError(error, this.#path);
    }
    return block.subarray(0, done);
  }

  /** Errors: InputCorrupt if the file has changed since planning. */
  async check(): Promise<void> {
    const found = await this.#handle.stat();
    if (found.isFile() && versionOf(foundFile(this.#path, found)) === this.#version) return;
    throw new DatasetError(
      'InputCorrupt',
      `${this.#path} was changed after the job had found it; start the job again when nothing writes to it`,
    );
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/** Converts the result of `stat`. The mtime is rounded, because an mtime that was set explicitly can read back slightly lower. */
export function foundFile(path: string, found: Stats): FoundFile {
  const type = found.isFile() ? 'file' : 'directory';
  return { path, type, size: found.size, modifiedAtMs: Math.round(found.mtimeMs), changedAtMs: found.ctimeMs };
}

/** Translates file system errors into Pangu's error codes. */
export function translateFsError(error: unknown, path: string): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  if (error instanceof PanguError || error instanceof DatasetError) return error;
  if (code === 'ENOENT') return new PanguError('ENOENT', `there is no ${path}`, { cause: error });
  if (code === 'ENOTDIR' || code === 'EISDIR' || code === 'ENAMETOOLONG')
    return new PanguError(code, `${path}: ${message}`, { cause: error });
  if (code === 'EACCES' || code === 'EPERM')
    return new PanguError('EINVAL', `the user who runs Feitian has no permission for ${path}`, { cause: error });
  if (code === 'ERR_INVALID_ARG_VALUE') return new PanguError('EINVAL', 'a name contains NUL', { cause: error });
  if (code === 'ELOOP') return new PanguError('EINVAL', `${path} is a link that leads in a circle`, { cause: error });
  return new PanguError('EIO', `${path}: ${message}`, { cause: error });
}
