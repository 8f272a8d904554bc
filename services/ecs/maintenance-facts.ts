import { childrenOf } from '../dayu/client.ts';
import { storedDrains } from '../fuxi/settings-contract.ts';
import { listLiveNodes } from '../keepers/client.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { GuestRef } from './contract.ts';
import type { MaintenanceFacts } from './core/maintenance.ts';
import { Keepers } from './keepers.ts';

/** Reads which nodes are up or drained, and where keepers run. @returns a function that gives these facts for a guest's failover or evacuation */
export async function readMaintenanceFacts(clients: {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
}): Promise<(guest: GuestRef) => MaintenanceFacts> {
  const [up, drains, keepersOf] = await Promise.all([
    listLiveNodes(clients.nuwa),
    childrenOf(clients.nuwa, storedDrains.path),
    new Keepers(clients).registered(),
  ]);
  const drained = drains.flatMap((node) => storedDrains.read(node)?.[0] ?? []);
  return (guest) => ({ up, drained, keepers: keepersOf(guest) });
}
