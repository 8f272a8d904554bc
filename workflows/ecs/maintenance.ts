/**
 * Automatic maintenance of a guest: failover, evacuation of a drained node, or cleanup. The need is checked again under the guest's lock. Cleanup
 * frees the node of a guest that shut itself down (`release`), or follows a terminated migration or a resolved problem (`settle`).
 */
import { isCancellation, patched } from '@temporalio/workflow';
import { reasonOf } from '../../services/base/errors.ts';
import { FAILOVER_FAILED, maintenanceFor } from '../../services/ecs/core/maintenance.ts';
import { type GuestResult, guestOnlySchema } from '../../services/ecs/work-contract.ts';
import { rootCauseOf } from '../root-cause.ts';
import { type GuestSteps, withGuest } from './guest-steps.ts';
import { finishMigration, migrateLive } from './migrate.ts';

/** Temporal patch id. Before this patch, a failover whose keeper did not start was not repeated. */
const RETRIES_BOOT = 'care-retries-boot';

export function ecsCare(document: unknown): Promise<GuestResult> {
  return withGuest(guestOnlySchema, document, async (steps) => {
    const { name, node } = steps.guest;
    const observed = await steps.inspect();
    const isEligible = (other: string): boolean => other !== node;
    let action = maintenanceFor(steps.guest, observed);
    if (action === 'retryBoot' && !patched(RETRIES_BOOT)) action = maintenanceFor({ ...steps.guest, stuck: 'unknown' }, observed);
    switch (action) {
      case 'failOver':
        return await recordingFailure(steps, FAILOVER_FAILED, async () => {
          const placement = await steps.choosePlacement({ isEligible });
          // Does not wait for the boot, so that another failover is not blocked.
          await steps.boot(placement, { waits: false });
          return `${name} boots on ${placement.node}, because ${node} is lost`;
        });
      case 'retryBoot':
        return await recordingFailure(steps, FAILOVER_FAILED, async () => {
          const placement = await steps.choosePlacement({ isEligible }).catch(() => steps.choosePlacement({ prefersCurrent: true }));
          await steps.boot(placement, { waits: false });
          return `${name} boots on ${placement.node}, because it did not start on ${node}`;
        });
      case 'evacuate':
        return await recordingFailure(steps, `it stays on ${node}, which is drained`, () => migrateLive(steps, observed, isEligible));
      case 'release':
        return `${name} is stopped${await steps.shutDown()}`;
      case 'settle':
        return await finishMigration(steps).then(() => `${name} stays on ${steps.guest.node}`);
      case undefined:
        return `${name} needs nothing`;
    }
  });
}

/** No user watches this workflow, so a failure of `work` is written to the guest's record (`stuck`), where `ecs ls` shows it. */
async function recordingFailure(steps: GuestSteps, what: string, work: () => Promise<string>): Promise<string> {
  try {
    return await work();
  } catch (error) {
    if (!isCancellation(error)) await steps.change({ stuck: `${what}: ${reasonOf(rootCauseOf(error))}` });
    throw error;
  }
}
