/** A chunk server's file operations. Raw descriptors cost half as much as Node's FileHandle for its request sizes. Errors: NoSpace, DiskFailed. */
import * as fs from 'node:fs';
import { ChunkError } from '../chunk-contract.ts';

export function toDiskError(error: unknown, doing: string): ChunkError {
  const { code, message } = error as NodeJS.ErrnoException;
  const noSpace = code === 'ENOSPC' || code === 'EDQUOT';
  return new ChunkError(noSpace ? 'NoSpace' : 'DiskFailed', `${doing}: ${message}`, { cause: error });
}

export function pwrite(fd: number, pieces: readonly Uint8Array[], position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const continueFrom = (rest: readonly Uint8Array[], at: number): void => {
      if (rest.length === 0) return resolve();
      fs.writev(fd, rest, at, (error, written) => {
        if (error) reject(toDiskError(error, 'write'));
        else continueFrom(skipBytes(rest, written), at + written);
      });
    };
    continueFrom(skipBytes(pieces, 0), position);
  });
}

/** Drops the first `bytes` bytes from the pieces, and any empty pieces. */
function skipBytes(pieces: readonly Uint8Array[], bytes: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  for (const piece of pieces) {
    const skipped = Math.min(bytes, piece.length);
    bytes -= skipped;
    if (skipped < piece.length) rest.push(piece.subarray(skipped));
  }
  return rest;
}

/** Reads until `into` is full or the file ends; resolves to the number of bytes read. */
export function pread(fd: number, into: Uint8Array, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const continueFrom = (start: number): void => {
      if (start === into.length) return resolve(start);
      fs.read(fd, into, start, into.length - start, position + start, (error, read) => {
        if (error) reject(toDiskError(error, 'read'));
        else if (read === 0) resolve(start);
        else continueFrom(start + read);
      });
    };
    continueFrom(0);
  });
}

export function openFile(path: string, flags: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.open(path, flags, 0o640, (error, fd) => {
      if (!error) resolve(fd);
      else if (error.code === 'ENOENT') reject(new ChunkError('NoChunk', `${path} does not exist`, { cause: error }));
      else reject(toDiskError(error, `open ${path}`));
    });
  });
}

export async function withFile<T>(path: string, flags: number, work: (fd: number) => Promise<T>): Promise<T> {
  const fd = await openFile(path, flags);
  return work(fd).finally(() => closeFile(fd));
}

/** Creates a file; resolves to undefined if it already exists. */
export function createFile(path: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    fs.open(path, fs.constants.O_RDWR | fs.constants.O_CREAT | fs.constants.O_EXCL, 0o640, (error, fd) => {
      if (!error) resolve(fd);
      else if (error.code === 'EEXIST') resolve(undefined);
      else reject(toDiskError(error, `make ${path}`));
    });
  });
}

export function fileBytes(fd: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.fstat(fd, (error, { size } = {} as fs.Stats) => (error ? reject(toDiskError(error, 'stat')) : resolve(size)));
  });
}

/** The size of the file at `path`, without opening it. Errors: NoChunk, DiskFailed. */
export function fileBytesAt(path: string): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.stat(path, (error, { size } = {} as fs.Stats) => {
      if (!error) resolve(size);
      else if (error.code === 'ENOENT') reject(new ChunkError('NoChunk', `${path} does not exist`, { cause: error }));
      else reject(toDiskError(error, `stat ${path}`));
    });
  });
}

export function fdatasync(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.fdatasync(fd, (error) => (error ? reject(toDiskError(error, 'sync')) : resolve()));
  });
}

export function ftruncate(fd: number, length: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.ftruncate(fd, length, (error) => (error ? reject(toDiskError(error, 'truncate')) : resolve()));
  });
}

export function fsync(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.fsync(fd, (error) => (error ? reject(toDiskError(error, 'sync of the directory')) : resolve()));
  });
}

/** Closes without waiting: the descriptor is released in any case. */
export function closeFile(fd: number): void {
  fs.close(fd, () => {});
}

/** The file operations as an interface, so that tests can inject disk errors at each step. */
export interface DiskCalls {
  openFile(path: string, flags: number): Promise<number>;
  createFile(path: string): Promise<number | undefined>;
  pread(fd: number, into: Uint8Array, position: number): Promise<number>;
  pwrite(fd: number, pieces: readonly Uint8Array[], position: number): Promise<void>;
  fdatasync(fd: number): Promise<void>;
  fsync(fd: number): Promise<void>;
  ftruncate(fd: number, length: number): Promise<void>;
  fileBytes(fd: number): Promise<number>;
  closeFile(fd: number): void;
}

export const nodeDisk: DiskCalls = { openFile, createFile, pread, pwrite, fdatasync, fsync, ftruncate, fileBytes, closeFile };
