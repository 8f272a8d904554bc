import { DayuError } from '../../services/dayu/contract.ts';
import { EcsError } from '../../services/ecs/contract.ts';
import { withRefusals } from '../refusals.ts';
import { createAwaitGuest } from './await-guest.ts';
import { createDiskActivities } from './disks.ts';
import { createGuestActivities } from './keeper-calls.ts';
import { createNodeActivities } from './nodes.ts';
import { createRecordActivities } from './record.ts';
import { createChangeGuestRule } from './rules.ts';
import type { EcsServices } from './services.ts';

/** The ECS activities on the task queue `feitian`. `withRefusals` makes errors of these classes non-retryable. A "machine" is a guest. */
export function createEcsActivities(services: EcsServices) {
  return withRefusals([EcsError, DayuError], {
    ...createRecordActivities(services),
    ...createNodeActivities(services),
    ...createDiskActivities(services),
    ...createGuestActivities(services),
    awaitMachine: createAwaitGuest(services),
    changeMachineRule: createChangeGuestRule(services),
  });
}
