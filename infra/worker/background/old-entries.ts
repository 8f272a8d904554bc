import { hasCode } from '../../../services/base/errors.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';

/** The paths in a Pangu directory that were last changed before `beforeMs`, for the cleanup loops. None if the directory does not exist yet. */
export async function oldEntries(pangu: PanguClient, directory: string, beforeMs: number): Promise<string[]> {
  const old: string[] = [];
  try {
    for await (const { path, modifiedAtMs } of pangu.readdir(directory)) if (modifiedAtMs < beforeMs) old.push(path);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  return old;
}
