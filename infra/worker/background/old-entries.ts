import { hasCode } from '../../../services/base/errors.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';

/** The paths in a Pangu directory that were last changed before `beforeMs`, for the cleanup loops. None if the directory does not exist yet. */
export async function oldEntries(pangu: PanguClient, directory: string, beforeMs: number): Promise<string[]> {
  return (await entriesOf(pangu, directory)).filter(({ modifiedAtMs }) => modifiedAtMs < beforeMs).map(({ path }) => path);
}

export async function entriesOf(pangu: PanguClient, directory: string): Promise<FileStat[]> {
  const entries: FileStat[] = [];
  try {
    for await (const entry of pangu.readdir(directory)) entries.push(entry);
  } catch (error) {
    if (!hasCode(error, 'ENOENT', 'ENOTDIR')) throw error;
  }
  return entries;
}
