/** Activities that call the keeper of a guest (the process that runs the guest on its node). */

import { Context } from '@temporalio/activity';
import { unless } from '../../services/base/errors.ts';
import { Keepers, Machines } from '../../services/ecs/client.ts';
import { EcsError, type Machine } from '../../services/ecs/contract.ts';
import { beating } from '../beating.ts';
import type { EcsServices } from './services.ts';

const GROW_MS_MAX = 10 * 60_000;
const MOVE_MS_MAX = 6 * 3_600_000;

export function createGuestActivities(services: EcsServices) {
  const keepers = new Keepers(services);
  return {
    async cutMachinePower(machine: Machine): Promise<void> {
      await (await keepers.of(machine))?.cutPower({ machine: machine.name }).catch(() => {}); // the next step waits for the guest to stop
    },

    /** @returns why the root file system could not be grown, or null */
    growMachineDisk: (machine: Machine): Promise<string | null> =>
      beating(async () => {
        const keeper = await keepers.of(machine);
        const grown = await keeper?.growDisk({ machine: machine.name }, { timeoutMs: GROW_MS_MAX }).catch(unless('NotPossible'));
        return grown ? (grown.problem ?? null) : 'its guest does not run';
      }),

    /** Failures: GuestFailed, NotPossible. */
    moveMachine: (machine: Machine): Promise<void> =>
      beating(async ({ check }) => {
        if ((await new Machines(services.nuwa).get(machine.name)).node !== machine.node) return; // an earlier attempt has migrated the guest
        const keeper = await keepers.of(machine);
        if (!keeper) throw new EcsError('GuestFailed', `its keeper on ${machine.node} does not answer`);
        await keeper
          .move({ machine: machine.name }, { timeoutMs: MOVE_MS_MAX, signal: Context.current().cancellationSignal })
          .finally(check);
      }),
  };
}
