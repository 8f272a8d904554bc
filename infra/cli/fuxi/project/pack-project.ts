/** Hashes the files of a project, and builds its manifest (project-contract.ts). */
import { createReadStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { digestOf } from '../../../../services/base/digest.ts';
import { BUILD_RECORD } from '../../../../services/fuxi/core/reuse/file-order.ts';
import { comparePaths, SEARCHED_BYTES_MAX, traitsOf } from '../../../../services/fuxi/core/reuse/used-files.ts';
import { MANIFEST_ENDING, type Manifest, type ProjectFile } from '../../../../services/fuxi/project-contract.ts';
import { findLinks } from './find-links.ts';
import type { ListedFile } from './list-project.ts';
import { type ProjectCache, readProjectCache } from './project-cache.ts';
import { readOrder } from './read-order.ts';

export interface PackedProject {
  directory: string;
  manifest: Manifest;
  /** The content-addressed path of the manifest in Pangu. */
  path: string;
  cache: ProjectCache;
}

/** A file that has just changed could change again within one tick of a file system's clock, which is 2 s at most. */
const SETTLED_MS = 2_000;

interface ProjectUse {
  /** The directory in Pangu that it goes to. */
  uploads: string;
  /** A command can be any build tool, so it always gets the file order. */
  hasCommand: boolean;
}

export async function packProject(
  directory: string,
  listed: readonly ListedFile[],
  fields: Pick<Manifest, 'implied' | 'member'>,
  { uploads, hasCommand }: ProjectUse,
): Promise<PackedProject> {
  const known = await readProjectCache(directory);
  const hashes: ProjectCache['hashes'] = {};
  const hashLarge = async ({ path, stats: { dev, ino, size, mtimeMs, ctimeMs } }: ListedFile): Promise<string> => {
    const cacheKey = [dev, ino, size, mtimeMs, ctimeMs].join();
    const isSettled = Date.now() - ctimeMs > SETTLED_MS;
    const sha256 =
      known.hashes[cacheKey] ?? (await digestOf(createReadStream(join(directory, path), { end: size - 1, highWaterMark: 2 ** 20 })));
    if (isSettled) hashes[cacheKey] = sha256;
    return sha256;
  };
  const links = findLinks(directory, listed);
  const files: ProjectFile[] = [];
  for (const file of listed.toSorted((a, b) => comparePaths(a.path, b.path))) {
    const { path, stats } = file;
    const content = stats.size <= SEARCHED_BYTES_MAX ? readFileSync(join(directory, path)) : undefined;
    files.push({
      path,
      sha256: content ? await digestOf([content]) : await hashLarge(file),
      bytes: content?.length ?? stats.size,
      ...((stats.mode & 0o100) !== 0 && { isExecutable: true }),
      ...(links.has(path) && { link: links.get(path) }),
      ...traitsOf(path, content?.toString('latin1')),
    });
  }
  const manifest: Manifest = { format: 1, files, ...fields };
  const digest = await digestOfContents(manifest);
  const isOrdered = hasCommand || files.some(({ path, comparesTimes }) => comparesTimes || BUILD_RECORD.test(path));
  const paths = files.map(({ path }) => path);
  const ordered = isOrdered ? await readOrder(directory, paths, digest) : undefined;
  if (ordered) manifest.order = ordered.order;
  return { directory, manifest, path: `${uploads}/${ordered?.checkoutId ?? digest}${MANIFEST_ENDING}`, cache: { ...known, hashes } };
}

/** It lacks all that concerns the file order. So it is also the name that version 0.3 gave to the same files, if none is a link. */
function digestOfContents(manifest: Manifest): Promise<string> {
  const files = manifest.files.filter(({ path }) => !BUILD_RECORD.test(path)).map(({ comparesTimes: _, ...file }) => file);
  return digestOf([Buffer.from(JSON.stringify({ ...manifest, files }))]);
}
