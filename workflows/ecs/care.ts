/** Automatic maintenance of a guest: failover, evacuation or cleanup. It checks the need again under the lock, since it may have passed. */
import { isCancellation, patched } from '@temporalio/workflow';
import { reasonOf } from '../../services/base/errors.ts';
import { careOf, FAILOVER_FAILED } from '../../services/ecs/core/care.ts';
import { type MachineResult, plainSchema } from '../../services/ecs/work-contract.ts';
import { rootOf } from '../root-of.ts';
import { type MachineSteps, withMachine } from './machine-steps.ts';
import { moveLive, settle } from './migrate.ts';

/** Before this patch, a failover whose keeper did not start was not repeated. */
const RETRIES_BOOT = 'care-retries-boot';

export function ecsCare(document: unknown): Promise<MachineResult> {
  return withMachine(plainSchema, document, async (steps) => {
    const { name, node } = steps.machine;
    const facts = await steps.look();
    const among = (other: string): boolean => other !== node;
    let care = careOf(steps.machine, facts);
    if (care === 'retryBoot' && !patched(RETRIES_BOOT)) care = careOf({ ...steps.machine, stuck: 'unknown' }, facts);
    switch (care) {
      case 'failOver':
        return await orStuck(steps, FAILOVER_FAILED, async () => {
          const place = await steps.choosePlace({ among });
          // Does not wait for the boot, so that another failover is not blocked.
          await steps.boot(place, { waits: false });
          return `${name} boots on ${place.node}, because ${node} is lost`;
        });
      case 'retryBoot':
        return await orStuck(steps, FAILOVER_FAILED, async () => {
          const place = await steps.choosePlace({ among }).catch(() => steps.choosePlace({ stays: true }));
          await steps.boot(place, { waits: false });
          return `${name} boots on ${place.node}, because it did not start on ${node}`;
        });
      case 'evacuate':
        return await orStuck(steps, `it stays on ${node}, which is drained`, () => moveLive(steps, facts, among));
      case 'release':
        return `${name} is stopped${await steps.shutDown()}`;
      case 'settle':
        return await settle(steps).then(() => `${name} stays on ${steps.machine.node}`);
      case undefined:
        return `${name} needs nothing`;
    }
  });
}

/** No user watches this workflow, so a failure is written to the record, where `ecs ls` shows it. */
async function orStuck(steps: MachineSteps, what: string, work: () => Promise<string>): Promise<string> {
  try {
    return await work();
  } catch (error) {
    if (!isCancellation(error)) await steps.change({ stuck: `${what}: ${reasonOf(rootOf(error))}` });
    throw error;
  }
}
