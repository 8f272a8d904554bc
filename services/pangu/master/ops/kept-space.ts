import type { KeptSpace } from '../../kept-contract.ts';
import type { MasterContext } from '../context.ts';
import { readSetting, writeSetting } from '../settings.ts';

const SETTING = 'kept-space';
/** An older report means that no worker looks after the kept data. */
const REPORT_MS_MAX = 600_000;

export async function keptSpace({ db }: Pick<MasterContext, 'db'>): Promise<{ kept?: KeptSpace }> {
  const { kept, atMs = 0 } = JSON.parse((await readSetting(db, SETTING)) ?? '{}');
  return Date.now() - atMs < REPORT_MS_MAX ? { kept } : {};
}

export async function setKeptSpace({ db }: MasterContext, kept: KeptSpace): Promise<Record<string, never>> {
  await writeSetting(db, SETTING, JSON.stringify({ kept, atMs: Date.now() }));
  return {};
}
