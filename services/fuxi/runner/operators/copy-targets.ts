/**
 * Where a task with the operator `copy` writes: Pangu, or a directory that all nodes share. Each file is written to a private staging file, verified,
 * and then renamed to its final name.
 */
import { createReadStream } from 'node:fs';
import { open, rename, rm, utimes } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { ignoreCodes } from '../../../base/errors.ts';
import { syncDirectory } from '../../../base/replace-file.ts';
import { bytesOfName } from '../../../datasets/core/file-names.ts';
import { type SharedFiles, stagingDirectoryOf } from '../../../datasets/files/shared-files.ts';
import { type FoundFile, versionOf } from '../../../datasets/files-contract.ts';
import type { PanguClient } from '../../../pangu/contract.ts';

type Bytes = AsyncIterable<Uint8Array>;

export interface CopyTarget {
  stat(path: string): Promise<FoundFile | undefined>;
  read(file: FoundFile): Bytes;
  /** Writes the staging file. */
  write(bytes: Bytes): Promise<void>;
  /** Reads the whole staging file back, to verify it. */
  readPart(): Bytes;
  /** Renames the staging file to `path`. */
  publish(path: string, modifiedAtMs: number): Promise<void>;
  /** Removes the staging file, if there is one. */
  discard(): Promise<void>;
}

/** A target in Pangu. The directory of `stagingPath` must exist. The job removes that directory when it ends, so a late attempt can't write. */
export function panguTarget(pangu: PanguClient, stagingPath: string, node: string): CopyTarget {
  return {
    stat: (path) => pangu.stat(path).catch(ignoreCodes('ENOENT')),
    read: ({ path }) => pangu.createReadStream(path),
    async write(bytes) {
      const file = await pangu.open(stagingPath, 'w', { parents: false, preferNode: node });
      try {
        for await (const block of bytes) await file.write(block);
        await file.close();
      } catch (error) {
        await file.abort().catch(() => {}); // report the first error
        throw error;
      }
    },
    readPart: () => pangu.createReadStream(stagingPath),
    async publish(path, modifiedAtMs) {
      await pangu.utimes(stagingPath, { modifiedAtMs });
      await pangu.mkdir(dirname(path), { recursive: true });
      await pangu.rename(stagingPath, path);
    },
    discard: () => pangu.rm(stagingPath, { force: true, skipTrash: true }),
  };
}

/** A target in the shared directory `to`. `name` is the staging file's name, unique among the job's attempts. */
export async function sharedTarget(shared: SharedFiles, to: string, runId: string, name: string): Promise<CopyTarget> {
  const stagingPath = Buffer.concat([await shared.realPath(stagingDirectoryOf(to, runId)), Buffer.from(`/${name}`)]);
  return {
    stat: (path) => shared.stat(path).catch(ignoreCodes('ENOENT')),
    read: (file) => shared.createReadStream(file.path, versionOf(file)),
    async write(bytes) {
      await using file = await open(stagingPath, 'w');

      for await (const block of bytes) await file.writeFile(block);
      await file.sync();
    },
    readPart: () => createReadStream(stagingPath),
    async publish(path, modifiedAtMs) {
      await utimes(stagingPath, modifiedAtMs / 1_000, modifiedAtMs / 1_000);
      const into = await shared.makeDirectory(dirname(path));
      await rename(stagingPath, Buffer.concat([into, Buffer.from('/'), bytesOfName(basename(path))]));
      await syncDirectory(into);
    },
    discard: () => rm(stagingPath, { force: true }),
  };
}
