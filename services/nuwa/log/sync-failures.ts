import type { FileSystem, OpenFile } from './file-system.ts';

/**
 * Wraps a file system and reports every failed fsync of a file or directory. The kernel may discard data that it could not write, and report that
 * only once. So a later successful sync proves nothing about the lost data, and the caller must stop writing after a failure.
 */
export function reportingSyncFailures(files: FileSystem, onFailed: (error: unknown) => void): FileSystem {
  const reportFailure = (sync: Promise<void>): Promise<void> =>
    sync.catch((error: unknown) => {
      onFailed(error);
      throw error;
    });
  return {
    open: async (path, flags, mode) => {
      const file = await files.open(path, flags, mode);
      return {
        read: (into, offset, length, position) => file.read(into, offset, length, position),
        write: (bytes, offset, length, position) => file.write(bytes, offset, length, position),
        truncate: (length) => file.truncate(length),
        sync: () => reportFailure(file.sync()),
        datasync: () => reportFailure(file.datasync()),
        stat: () => file.stat(),
        close: () => file.close(),
      } satisfies OpenFile;
    },
    readFile: (path) => files.readFile(path),
    bytesOf: (path) => files.bytesOf(path),
    list: (dir) => files.list(dir),
    makeDir: (dir) => files.makeDir(dir),
    rename: (from, to) => files.rename(from, to),
    remove: (path) => files.remove(path),
    freeBytes: (dir) => files.freeBytes(dir),
  };
}
