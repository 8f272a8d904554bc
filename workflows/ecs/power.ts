/** Starts and stops a guest. A stopped guest keeps its disk, address and ports, but uses no capacity on a node. */
import { type MachineResult, plainSchema, stopSchema } from '../../services/ecs/work-contract.ts';
import { withMachine } from './machine-steps.ts';

export function ecsStart(document: unknown): Promise<MachineResult> {
  return withMachine(plainSchema, document, async (steps) => {
    const { name, node, wanted } = steps.machine;
    const { keepers, status } = await steps.look();
    if (wanted === 'running' && node !== undefined && keepers.includes(node)) {
      if (status?.state !== 'running') await steps.untilRunning();
      return `${name} runs already, on ${node}`;
    }
    const place = await steps.choosePlace({ stays: true });
    // The guest may still be shutting down.
    if (wanted === 'stopped' && node !== undefined) await steps.shutDown();
    return `${name} runs on ${place.node}${await steps.boot(place)}`;
  });
}

export function ecsStop(document: unknown): Promise<MachineResult> {
  return withMachine(stopSchema, document, async (steps, { force }) => `${steps.name} is stopped${await steps.shutDown({ force })}`);
}

/** Also restarts the keeper, which then runs the node's current Feitian version. */
export function ecsRestart(document: unknown): Promise<MachineResult> {
  return withMachine(stopSchema, document, async (steps, { force }) => {
    const place = await steps.choosePlace({ stays: true });
    const note = await steps.shutDown({ force });
    return `${steps.name} runs again on ${place.node}${await steps.boot(place)}${note}`;
  });
}
