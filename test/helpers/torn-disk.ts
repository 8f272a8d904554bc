/**
 * Remembers what each write since a file's last sync has replaced. A copy of a directory can then be turned into what a power loss might leave: each
 * sector written since the last sync has either the old or the new bytes. Sectors do not tear within themselves.
 */
import fs, { closeSync, openSync, readSync, writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { relative } from 'node:path';

const SECTOR_BYTES = 512;

interface Unsynced {
  position: number;
  before: Buffer;
}

const paths = new Map<number, string>();
const unsynced = new Map<string, Unsynced[]>();

/** Wraps the functions of `node:fs` that a chunk server writes with, for the files below `directory`. @returns a function that undoes it */
export function watchWrites(directory: string): () => void {
  const { open, writev, fdatasync } = fs;
  const install = (functions: object): void => {
    Object.assign(fs, functions);
    syncBuiltinESMExports();
  };
  install({
    open: (path: string, flags: number, mode: number, done: (error: unknown, fd: number) => void) =>
      open(path, flags, mode, (error, fd) => {
        if (String(path).startsWith(directory)) paths.set(fd, path);
        else paths.delete(fd);
        done(error, fd);
      }),
    writev(fd: number, pieces: Uint8Array[], position: number, done: () => void) {
      const path = paths.get(fd);
      if (path) {
        const before = Buffer.alloc(pieces.reduce((sum, piece) => sum + piece.length, 0));
        readSync(fd, before, 0, before.length, position);
        unsynced.set(path, [...(unsynced.get(path) ?? []), { position, before }]);
      }
      writev(fd, pieces, position, done);
    },
    fdatasync(fd: number, done: (error: unknown) => void) {
      const path = paths.get(fd)!;
      const covered = unsynced.get(path)?.length ?? 0;
      fdatasync(fd, (error) => {
        unsynced.get(path)?.splice(0, covered);
        done(error);
      });
    },
  });
  return () => install({ open, writev, fdatasync });
}

/** Reverts random unsynced sectors in `copy`, a fresh copy of `original`. @returns how many. */
export function losePower(original: string, copy: (path: string) => string, random: () => number): number {
  let reverted = 0;
  for (const [path, writes] of unsynced) {
    if (relative(original, path).startsWith('..')) continue;
    const fd = openSync(copy(path), 'r+');
    for (const { position, before } of [...writes].reverse()) {
      // Sometimes all of it, so that long writes are lost whole too.
      const chance = random() < 0.3 ? 1 : random();
      const start = position - (position % SECTOR_BYTES);
      for (let at = start; at < position + before.length; at += SECTOR_BYTES) {
        if (random() >= chance) continue;
        const from = Math.max(at, position);
        const to = Math.min(at + SECTOR_BYTES, position + before.length);
        writeSync(fd, before, from - position, to - from, from);
        reverted++;
      }
    }
    closeSync(fd);
  }
  return reverted;
}

/** Forgets the unsynced writes below a directory that is no longer used. */
export function forgetUnsynced(directory: string): void {
  for (const path of unsynced.keys()) if (!relative(directory, path).startsWith('..')) unsynced.delete(path);
}
