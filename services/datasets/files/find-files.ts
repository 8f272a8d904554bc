import { ignoreCodes } from '../../base/errors.ts';
import { patternBelow } from '../../pangu/client.ts';
import type { FileFinder, FoundFile } from '../files-contract.ts';

/** Resolves an input pattern to the file with exactly this name, or all files below the directory with this name, or else all glob matches. */
export async function findFiles<Found extends FoundFile>(files: FileFinder<Found>, pattern: string): Promise<Found[]> {
  const name = pattern.replace(/(?<=[^/])\/+$/, '');
  const named = await files.stat(name).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG'));
  if (named?.type === 'file') return [named];
  return files.glob(named ? patternBelow(named.path) : pattern);
}
