import { ignoreCodes } from '../../base/errors.ts';
import { patternBelow } from '../../pangu/client.ts';
import { LAKE_FORMATS, splitAtName } from '../core/lake-formats.ts';
import type { FileFinder, FileLister, FoundFile } from '../files-contract.ts';
import { refuseLakeTables } from './refuse-lake-tables.ts';

/** Bounds the cost of a large ordinary directory that is named like a table's metadata. */
const METADATA_NAMES_MAX = 1_000;

/** Resolves an input pattern to the file with exactly this name, or all files below the directory with this name, or else all glob matches. */
export async function findFiles<Found extends FoundFile>(files: FileFinder<Found>, pattern: string): Promise<Found[]> {
  const name = pattern.replace(/(?<=[^/])\/+$/, '');
  const named = await files.stat(name).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG'));
  if (named?.type === 'file') return [named];
  return files.glob(named ? patternBelow(named.path) : pattern);
}

/** Like `findFiles`, for a reader of rows. Errors: also InvalidJob, for the files of a Delta, Hudi or Iceberg table. */
export async function findRowFiles<Found extends FoundFile>(files: FileLister<Found>, pattern: string): Promise<Found[]> {
  const [listed, metadata] = [new Set<string>(), new Set<string>()];
  const onListed = (path: string): void => {
    const [parent, name] = splitAtName(path);
    listed.add(parent);
    if (LAKE_FORMATS.some(({ directory }) => directory === name)) metadata.add(`${path}/`);
  };
  const found = await findFiles({ stat: (path) => files.stat(path), glob: (glob) => files.glob(glob, { onListed }) }, pattern);
  await refuseLakeTables(pattern, found, {
    mayHaveMetadata: (directory) => metadata.has(directory) || !listed.has(splitAtName(directory.slice(0, -1))[0]),
    async list(directory) {
      const paths: string[] = [];
      for await (const { path } of files.readdir(directory.slice(0, -1))) if (paths.push(path) === METADATA_NAMES_MAX) break;
      return paths;
    },
  });
  return found;
}
