import { hasCode } from '../../base/errors.ts';
import { patternBelow } from '../../pangu/client.ts';
import type { FileFinder, FoundFile } from '../files-contract.ts';

/**
 * Finds the files for an input pattern: the file with exactly this name, or all files below the directory with this name, or else all files that match the
 * pattern.
 */
export async function findFiles<Found extends FoundFile>(files: FileFinder<Found>, pattern: string): Promise<Found[]> {
  const name = pattern.replace(/(?<=[^/])\/+$/, '');
  const named = await files.stat(name).catch((error) => {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG')) return undefined;
    throw error;
  });
  if (named?.type === 'file') return [named];
  return files.glob(named ? patternBelow(named.path) : pattern);
}
