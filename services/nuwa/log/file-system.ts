import { mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { measureDisk } from '../../base/measure-disk.ts';

/**
 * The file operations that the log uses. Tests pass in an in-memory version that is full, fails a sync or loses power at any step. The log relies
 * only on these properties:
 *
 * 1. Bytes are durable once a `sync` or `datasync` of their file, started after the write, has resolved. Until then, a crash may keep any part.
 * 2. File names are durable once their directory was synced. Until then, a crash may keep any part of the creations, renames and removals.
 * 3. A rename is atomic.
 * 4. After a failed sync it is unknown what is durable. A later successful sync does not cover what the failed one lost.
 */
export interface FileSystem {
  open(path: string, flags: OpenFlags, mode?: number): Promise<OpenFile>;
  readFile(path: string): Promise<Buffer>;
  bytesOf(path: string): Promise<number>;
  list(dir: string): Promise<string[]>;
  /** Creates a directory and its parents. @returns the first directory that was created, or undefined if all existed */
  makeDir(dir: string): Promise<string | undefined>;
  rename(from: string, to: string): Promise<void>;
  /** No error if the file does not exist. */
  remove(path: string): Promise<void>;
  freeBytes(dir: string): Promise<number>;
}

/** `wx` fails if the file exists. Directories are opened with `r` to sync them. */
export type OpenFlags = 'r' | 'r+' | 'w' | 'wx' | 'wx+';

export interface OpenFile {
  read(into: Uint8Array, offset: number, length: number, position: number): Promise<{ bytesRead: number }>;
  write(bytes: Uint8Array, offset: number, length: number, position: number): Promise<{ bytesWritten: number }>;
  truncate(length: number): Promise<void>;
  sync(): Promise<void>;
  datasync(): Promise<void>;
  stat(): Promise<{ size: number }>;
  close(): Promise<void>;
}

export const nodeFiles: FileSystem = {
  open,
  readFile: (path) => readFile(path),
  bytesOf: async (path) => (await stat(path)).size,
  list: (dir) => readdir(dir),
  makeDir: (dir) => mkdir(dir, { recursive: true }),
  rename,
  remove: (path) => rm(path, { force: true }),
  async freeBytes(dir) {
    return (await measureDisk(dir)).freeBytes;
  },
};
