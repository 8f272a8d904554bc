import { hasCode, ignoreCodes } from '../base/errors.ts';
import type { NuwaClient, NuwaNode } from '../nuwa/contract.ts';
import { UPGRADE_ID, UPGRADE_PATH, UpgradeError, type UpgradeRecord, upgradeRecordSchema } from './upgrade-contract.ts';

const recordOf = (node: NuwaNode | undefined): UpgradeRecord =>
  node ? upgradeRecordSchema.parse(JSON.parse(Buffer.from(node.value).toString())) : { written: { formats: {} } };

export async function readUpgradeRecord(nuwa: Pick<NuwaClient, 'get'>): Promise<UpgradeRecord> {
  return recordOf(await nuwa.get(UPGRADE_PATH).catch(ignoreCodes('NoNode')));
}

/** Calls `change` again if another process has changed the record meanwhile. */
export async function changeUpgradeRecord(
  nuwa: NuwaClient,
  change: (record: UpgradeRecord) => UpgradeRecord | Promise<UpgradeRecord>,
): Promise<UpgradeRecord> {
  for (;;) {
    const node = await nuwa.get(UPGRADE_PATH).catch(ignoreCodes('NoNode'));
    const record = await change(recordOf(node));
    const value = Buffer.from(JSON.stringify(record));
    try {
      await (node ? nuwa.set(UPGRADE_PATH, value, { version: node.version }) : nuwa.create(UPGRADE_PATH, value, { parents: true }));
      return record;
    } catch (error) {
      if (!hasCode(error, 'BadVersion', 'NodeExists')) throw error;
    }
  }
}

/** Call it after reading the membership: an upgrade that begins later makes the commit fail. */
export async function assertNoUpgrade(nuwa: Pick<NuwaClient, 'get'>): Promise<void> {
  if ((await readUpgradeRecord(nuwa)).running === undefined) return;
  throw new Error(
    `an upgrade is running. Wait for it, or stop it with "feitian work cancel ${UPGRADE_ID}". If it was terminated, run "feitian upgrade --check"`,
  );
}

export function assertRunning({ running }: UpgradeRecord, run: string): void {
  if (running !== run) throw new UpgradeError('UpgradeRefused', 'this upgrade has ended');
}
