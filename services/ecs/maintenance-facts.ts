import { childrenOf } from '../dayu/client.ts';
import { storedDrains } from '../fuxi/settings-contract.ts';
import { listLiveNodes } from '../keepers/client.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { GuestRef } from './contract.ts';
import type { MaintenanceFacts } from './core/maintenance.ts';
import { Keepers } from './keepers.ts';

/** Reads which nodes are up or drained, and where keepers run. @returns a lookup by guest, for deciding on its failover or evacuation */
export async function readMaintenanceFacts(member: {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
}): Promise<(guest: GuestRef) => MaintenanceFacts> {
  const [up, drains, keepersOf] = await Promise.all([
    listLiveNodes(member.nuwa),
    childrenOf(member.nuwa, storedDrains.path),
    new Keepers(member).registered(),
  ]);
  const drained = drains.flatMap((node) => storedDrains.read(node)?.[0] ?? []);
  return (guest) => ({ up, drained, keepers: keepersOf(guest) });
}
