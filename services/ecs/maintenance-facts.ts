import { childrenOf } from '../dayu/client.ts';
import { TUBO_SERVICE } from '../fuxi/contract.ts';
import { storedDrains } from '../fuxi/settings-contract.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import { type NuwaClient, SERVICES_PATH } from '../nuwa/contract.ts';
import type { GuestRef } from './contract.ts';
import type { MaintenanceFacts } from './core/maintenance.ts';
import { Keepers } from './keepers.ts';

/** Reads the state of the nodes once. @returns a function that gives the maintenance facts of a guest */
export async function readMaintenanceFacts(member: {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
}): Promise<(guest: GuestRef) => MaintenanceFacts> {
  const [tubos, drains, keepersOf] = await Promise.all([
    childrenOf(member.nuwa, `${SERVICES_PATH}/${TUBO_SERVICE}`),
    childrenOf(member.nuwa, storedDrains.path),
    new Keepers(member).registered(),
  ]);
  const up = tubos.map(({ path }) => path.slice(path.lastIndexOf('/') + 1));
  const drained = drains.flatMap((node) => storedDrains.read(node)?.[0] ?? []);
  return (guest) => ({ up, drained, keepers: keepersOf(guest) });
}
