/** The result of the last backup. It is stored in Nuwa, so that every worker can report it, also after a restart. */

import { z } from 'zod';
import { hasCode, ignoreCodes } from '../base/errors.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

const LAST_PATH = '/pangu/backup/last';

const lastBackupSchema = z.object({
  set: z.string(),
  /** Address of the backup store. */
  to: z.string(),
  endedAtMs: z.number(),
  /** Why the backup is not usable; empty if it is. */
  problem: z.string(),
  /** End of the last usable backup, which may be an earlier one. */
  goodAtMs: z.number().optional(),
});
export type LastBackup = z.output<typeof lastBackupSchema>;

type Nuwa = Pick<NuwaClient, 'get' | 'create' | 'set'>;

export async function readLastBackup(nuwa: Nuwa): Promise<LastBackup | undefined> {
  return (await read(nuwa))?.last;
}

export async function writeLastBackup(nuwa: Nuwa, ended: Omit<LastBackup, 'goodAtMs'>): Promise<void> {
  for (;;) {
    const known = await read(nuwa);
    const goodAtMs = ended.problem === '' ? ended.endedAtMs : known?.last.goodAtMs;
    const value = Buffer.from(JSON.stringify({ ...ended, ...(goodAtMs === undefined ? {} : { goodAtMs }) }));
    try {
      if (known) await nuwa.set(LAST_PATH, value, { version: known.version });
      else await nuwa.create(LAST_PATH, value, { parents: true });
      return;
    } catch (error) {
      if (!hasCode(error, 'NodeExists', 'NoNode', 'BadVersion')) throw error; // another worker changed it at the same time: read it again
    }
  }
}

async function read(nuwa: Nuwa): Promise<{ last: LastBackup; version: number } | undefined> {
  const node = await nuwa.get(LAST_PATH).catch(ignoreCodes('NoNode'));
  return node && { last: lastBackupSchema.parse(JSON.parse(Buffer.from(node.value).toString())), version: node.version };
}
