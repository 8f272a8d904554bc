/**
 * Saved work depends on the program files that its attempt has read. That attempt may never report them, so its node records them beside the work,
 * before each save. Most attempts read the same files, so each distinct report is one file.
 */

import { createHash } from 'node:crypto';
import { newId } from '../../base/ids.ts';
import { entriesOf } from '../../pangu/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { UsedFiles } from '../batch-contract.ts';
import { joinUsedFiles } from '../core/reuse/used-files.ts';

export const readsIn = (directory: string): string => `${directory}/reads`;

export async function recordReads(pangu: PanguClient, directory: string, used: UsedFiles | undefined): Promise<void> {
  const [text, temporary] = [JSON.stringify({ used }), `${readsIn(directory)}/${newId()}.new`];
  await pangu.writeFile(temporary, text, { parents: true });
  await pangu.rename(temporary, `${readsIn(directory)}/${createHash('sha256').update(text).digest('hex')}.json`);
}

/** Undefined if any file may have been read. */
export async function recordedReads(pangu: PanguClient, directory: string): Promise<UsedFiles | undefined> {
  const files = (await entriesOf(pangu, readsIn(directory))).filter(({ path }) => path.endsWith('.json'));
  return joinUsedFiles(await Promise.all(files.map(async ({ path }) => JSON.parse(String(await pangu.readFile(path))).used)));
}
