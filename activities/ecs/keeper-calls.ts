/** Activities that call the keeper of a guest (the process that runs the guest on its node). In their names and requests, `machine` means guest. */

import { Context } from '@temporalio/activity';
import { ignoreCodes } from '../../services/base/errors.ts';
import { Guests, Keepers } from '../../services/ecs/client.ts';
import { EcsError, type Guest } from '../../services/ecs/contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { EcsServices } from './services.ts';

const GROW_MS_MAX = 10 * 60_000;
const MOVE_MS_MAX = 6 * 3_600_000;

export function createGuestActivities(services: EcsServices) {
  const keepers = new Keepers(services);
  return {
    async cutMachinePower(guest: Guest): Promise<void> {
      await (await keepers.of(guest))?.cutPower({ machine: guest.name }).catch(() => {}); // the next step waits for the guest to stop
    },

    /** @returns why the root file system could not be grown, or null */
    growMachineDisk: (guest: Guest): Promise<string | null> =>
      withHeartbeats(async () => {
        const keeper = await keepers.of(guest);
        const grown = await keeper?.growDisk({ machine: guest.name }, { timeoutMs: GROW_MS_MAX }).catch(ignoreCodes('NotPossible'));
        return grown ? (grown.problem ?? null) : 'its guest does not run';
      }),

    /** Failures: GuestFailed, NotPossible. */
    moveMachine: (guest: Guest): Promise<void> =>
      withHeartbeats(async ({ check }) => {
        if ((await new Guests(services.nuwa).get(guest.name)).node !== guest.node) return; // an earlier attempt has migrated the guest
        const keeper = await keepers.of(guest);
        if (!keeper) throw new EcsError('GuestFailed', `its keeper on ${guest.node} does not answer`);
        await keeper.move({ machine: guest.name }, { timeoutMs: MOVE_MS_MAX, signal: Context.current().cancellationSignal }).finally(check);
      }),
  };
}
