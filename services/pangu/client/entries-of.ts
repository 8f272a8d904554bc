import { hasCode } from '../../base/errors.ts';
import type { FileStat, PanguClient } from '../contract.ts';

/** The entries of a directory. None if it does not exist, or has been replaced by a file. */
export async function entriesOf(pangu: PanguClient, directory: string, after?: string): Promise<FileStat[]> {
  const entries: FileStat[] = [];
  try {
    for await (const entry of pangu.readdir(directory, { after })) entries.push(entry);
  } catch (error) {
    if (!hasCode(error, 'ENOENT', 'ENOTDIR')) throw error;
  }
  return entries;
}
