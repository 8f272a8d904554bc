/**
 * The workflows that start, stop and restart a guest, under its lock (`withGuest`). A stopped guest keeps its disk, address and ports, but uses no
 * capacity on a node. `wanted` is its desired state, and `boot` and `shutDown` return a suffix for the result's message.
 */
import { type GuestResult, guestOnlySchema, stopSchema } from '../../services/ecs/work-contract.ts';
import { withGuest } from './guest-steps.ts';

export function ecsStart(document: unknown): Promise<GuestResult> {
  return withGuest(guestOnlySchema, document, async (steps) => {
    const { name, node, wanted } = steps.guest;
    const { keepers, status } = await steps.inspect();
    if (wanted === 'running' && node !== undefined && keepers.includes(node)) {
      if (status?.state !== 'running') await steps.untilRunning();
      return `${name} runs already, on ${node}`;
    }
    const placement = await steps.choosePlacement({ prefersCurrent: true });
    // The guest may still be shutting down.
    if (wanted === 'stopped' && node !== undefined) await steps.shutDown();
    return `${name} runs on ${placement.node}${await steps.boot(placement)}`;
  });
}

export function ecsStop(document: unknown): Promise<GuestResult> {
  return withGuest(stopSchema, document, async (steps, { force }) => `${steps.name} is stopped${await steps.shutDown({ force })}`);
}

/** Also restarts the keeper, which then runs the node's current Feitian version. */
export function ecsRestart(document: unknown): Promise<GuestResult> {
  return withGuest(stopSchema, document, async (steps, { force }) => {
    const placement = await steps.choosePlacement({ prefersCurrent: true });
    const note = await steps.shutDown({ force });
    return `${steps.name} runs again on ${placement.node}${await steps.boot(placement)}${note}`;
  });
}
