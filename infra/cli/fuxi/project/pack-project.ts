/** Hashes the files of a project, and builds its manifest (project-contract.ts). */
import { createReadStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { digestOf } from '../../../../services/base/digest.ts';
import { comparePaths, SEARCHED_BYTES_MAX, traitsOf } from '../../../../services/fuxi/core/reuse/used-files.ts';
import { MANIFEST_ENDING, type Manifest, type ProjectFile } from '../../../../services/fuxi/project-contract.ts';
import type { ListedFile } from './list-project.ts';
import { type ProjectCache, readProjectCache } from './project-cache.ts';

export interface PackedProject {
  directory: string;
  manifest: Manifest;
  /** The content-addressed path of the manifest in Pangu. */
  path: string;
  cache: ProjectCache;
}

/** A file that has just changed could change again within one tick of a file system's clock, which is 2 s at most. */
const SETTLED_MS = 2_000;

/** @param uploads the directory in Pangu that it goes to */
export async function packProject(
  directory: string,
  listed: readonly ListedFile[],
  implied: Manifest['implied'],
  uploads: string,
): Promise<PackedProject> {
  const known = await readProjectCache(directory);
  const hashes: ProjectCache['hashes'] = {};
  const hashLarge = async ({ path, stats: { dev, ino, size, mtimeMs, ctimeMs } }: ListedFile): Promise<string> => {
    const [stamp, isSettled] = [[dev, ino, size, mtimeMs, ctimeMs].join(), Date.now() - ctimeMs > SETTLED_MS];
    const sha256 =
      known.hashes[stamp] ?? (await digestOf(createReadStream(join(directory, path), { end: size - 1, highWaterMark: 2 ** 20 })));
    if (isSettled) hashes[stamp] = sha256;
    return sha256;
  };
  const files: ProjectFile[] = [];
  for (const file of listed.toSorted((a, b) => comparePaths(a.path, b.path))) {
    const { path, stats } = file;
    const content = stats.size <= SEARCHED_BYTES_MAX ? readFileSync(join(directory, path)) : undefined;
    files.push({
      path,
      sha256: content ? await digestOf([content]) : await hashLarge(file),
      bytes: content?.length ?? stats.size,
      ...((stats.mode & 0o100) !== 0 && { isExecutable: true }),
      ...traitsOf(path, content?.toString('latin1')),
    });
  }
  const manifest: Manifest = { format: 1, files, ...(implied && { implied }) };
  const path = `${uploads}/${await digestOf([Buffer.from(JSON.stringify(manifest))])}${MANIFEST_ENDING}`;
  return { directory, manifest, path, cache: { ...known, hashes } };
}
