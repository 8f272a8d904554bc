/** Reads and ends the pause of expiry after a restore. A cluster of hosts keeps it in Nuwa, and a local one in its directory. */

import { RESTORED_PATH } from '../../../services/hosts/backup-contract.ts';
import { encode } from '../../../services/hosts/client.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { type RestoreRecord, readRestoreRecord, writeRestoreRecord } from '../../directory/restored-file.ts';
import { readSharedRecord } from '../../hosts/backup/shared-record.ts';

async function recordOf(dir: string): Promise<RestoreRecord | undefined> {
  const { hosts } = await readClusterFile(dir);
  return await (hosts ? withClusterConnection(dir, ({ nuwa }) => readSharedRecord(nuwa)) : readRestoreRecord(dir));
}

export const isExpiryPaused = async (dir: string): Promise<boolean> => (await recordOf(dir))?.expiryPaused === true;

export async function resumeExpiry(dir: string): Promise<void> {
  const record = { ...(await recordOf(dir))!, expiryPaused: false };
  if ((await readClusterFile(dir)).hosts) await withClusterConnection(dir, ({ nuwa }) => nuwa.set(RESTORED_PATH, encode(record)));
  else await writeRestoreRecord(dir, record);
}
