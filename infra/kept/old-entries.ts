import { entriesOf } from '../../services/pangu/client.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';

/** The paths in a Pangu directory that were last changed before `beforeMs`, for the cleanup loops. None if the directory does not exist yet. */
export async function oldEntries(pangu: PanguClient, directory: string, beforeMs: number): Promise<string[]> {
  return (await entriesOf(pangu, directory)).filter(({ modifiedAtMs }) => modifiedAtMs < beforeMs).map(({ path }) => path);
}
