import { inParallel } from '../../services/base/in-parallel.ts';
import { changeUpgradeRecord, readMembers, readUpgradeRecord } from '../../services/hosts/client.ts';
import type { Member } from '../../services/hosts/contract.ts';
import { settled } from '../../services/hosts/core/upgrade-plan.ts';
import { agentOf, askVersions, CALLS_AT_ONCE, type UpgradeServices } from './services.ts';

const PRUNE_MS = 60_000;

/** Lets hosts join and leave again. What fails of the pruning is left to the next upgrade. */
export async function endUpgrade(services: UpgradeServices, { run, prunes }: { run: string; prunes: boolean }): Promise<void> {
  const { nuwa } = services;
  if ((await readUpgradeRecord(nuwa)).running !== run) return;
  if (prunes) await prune(services);
  await changeUpgradeRecord(nuwa, (record) => (record.running === run ? { ...record, running: undefined } : record));
}

async function prune(services: UpgradeServices): Promise<void> {
  const members = await readMembers(services.nuwa);
  const { hosts, silent } = await askVersions(services, members);
  if (silent.length > 0) return;
  const releases = hosts.map(({ release }) => release.id);
  const { current, previous } = await changeUpgradeRecord(services.nuwa, (record) => settled(record, releases));
  const keep = [current ?? [], previous ?? []].flat();
  const pruneOn = async (member: Member): Promise<void> => {
    await agentOf(services, member)
      .prune({ keep }, { timeoutMs: PRUNE_MS })
      .catch(() => {});
  };
  await inParallel(members, CALLS_AT_ONCE, pruneOn);
}
