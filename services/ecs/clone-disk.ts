import { unless } from '../base/errors.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { diskPath, type Machine } from './contract.ts';
import { Keepers } from './keepers.ts';

export interface DiskServices {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  pangu: PanguClient;
}

const CLONE_MS_MAX = 15 * 60_000;

/** Clones a guest's disk, through its keeper if the guest is running. @returns why the guest could not sync first. Errors: those of Pangu's `clone`. */
export async function cloneDisk(services: DiskServices, machine: Machine, to: string): Promise<string | undefined> {
  const keeper = await new Keepers(services).of(machine);
  const cloned = await keeper?.cloneDisk({ machine: machine.name, to }, { timeoutMs: CLONE_MS_MAX }).catch(unless('NotPossible'));
  if (!cloned) await services.pangu.clone(diskPath(machine), to, { parents: true });
  return cloned?.problem;
}
