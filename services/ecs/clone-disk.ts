import { ignoreCodes } from '../base/errors.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { diskPath, type Guest } from './contract.ts';
import { Keepers } from './keepers.ts';

export interface DiskServices {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  pangu: PanguClient;
}

const CLONE_MS_MAX = 15 * 60_000;

/** Clones a guest's disk to `to`, through its keeper if it runs. @returns a warning if the guest could not `sync` first */
export async function cloneDisk(services: DiskServices, guest: Guest, to: string): Promise<string | undefined> {
  const keeper = await new Keepers(services).of(guest);
  const cloned = await keeper?.cloneDisk({ machine: guest.name, to }, { timeoutMs: CLONE_MS_MAX }).catch(ignoreCodes('NotPossible'));
  if (!cloned) await services.pangu.clone(diskPath(guest), to, { parents: true });
  return cloned?.problem;
}
