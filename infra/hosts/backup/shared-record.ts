/** A cluster of hosts keeps the record of its restore in Nuwa. Each agent copies it to `restored.json`, where the roles read it. */
import { isDeepStrictEqual } from 'node:util';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { RESTORED_PATH } from '../../../services/hosts/backup-contract.ts';
import { decode, encode } from '../../../services/hosts/client.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import type { Host } from '../../directory/host-file.ts';
import { type RestoreRecord, readRestoreRecord, restoredSchema, writeRestoreRecord } from '../../directory/restored-file.ts';

export async function readSharedRecord(nuwa: NuwaClient): Promise<RestoreRecord | undefined> {
  const node = await nuwa.get(RESTORED_PATH).catch(ignoreCodes('NoNode'));
  return node && restoredSchema.parse(decode(node));
}

/** The founder publishes the record that `init --restore` has written. */
export async function syncRestoreRecord({ layout: { dir }, isFounding }: Host, nuwa: NuwaClient): Promise<void> {
  const own = await readRestoreRecord(dir);
  if (own && isFounding) await nuwa.create(RESTORED_PATH, encode(own), { parents: true }).catch(ignoreCodes('NodeExists'));
  const shared = await readSharedRecord(nuwa);
  if (shared && !isDeepStrictEqual(shared, own)) await writeRestoreRecord(dir, shared);
}
