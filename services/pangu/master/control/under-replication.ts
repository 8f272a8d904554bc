import type { Queryable } from '../../../base/database.ts';
import { readSetting, writeSetting } from '../settings.ts';

/** Name of the `settings` row with the totals of under-replicated chunks at the last check. Read to start repair workflows, and for status. */
const SETTING_NAME = 'lacking';

export interface UnderReplication {
  chunks: number;
  bytes: number;
  atMs: number;
}

export const recordUnderReplication = (db: Queryable, summary: UnderReplication): Promise<void> =>
  writeSetting(db, SETTING_NAME, JSON.stringify(summary));

export async function readUnderReplication(db: Queryable): Promise<UnderReplication | undefined> {
  const value = await readSetting(db, SETTING_NAME);
  return value === undefined ? undefined : JSON.parse(value);
}
