import { isPreparingUpgrade, isUpgrading } from '../../../services/dayu/client.ts';
import { readUpgradeRecord } from '../../../services/hosts/client.ts';
import { UPGRADE_ID } from '../../../services/hosts/upgrade-contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';

/** A line for `status` if an upgrade runs, since it explains the processes that are missing meanwhile. */
export async function describeRunningUpgrade(nuwa: Pick<NuwaClient, 'get'>): Promise<string[]> {
  const { running } = await readUpgradeRecord(nuwa);
  if (running !== undefined)
    return [`an upgrade or its rollback is running, and restarts one host at a time; follow it with: feitian work watch ${UPGRADE_ID}`];
  if (await isUpgrading(nuwa)) return ['an upgrade is running, and restarts one process at a time'];
  return (await isPreparingUpgrade(nuwa))
    ? ['an upgrade is running, but restarts nothing yet: it waits for attempts and checks workflows']
    : [];
}
