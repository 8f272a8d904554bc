import { DayuError } from '../../services/dayu/contract.ts';
import { EcsError } from '../../services/ecs/contract.ts';
import { withRefusals } from '../refusals.ts';
import { createAwaitMachine } from './await-machine.ts';
import { createDiskActivities } from './disks.ts';
import { createGuestActivities } from './guest.ts';
import { createNodeActivities } from './nodes.ts';
import { createRecordActivities } from './record.ts';
import { createChangeMachineRule } from './rules.ts';
import type { EcsServices } from './services.ts';

/** The ECS activities on the task queue `feitian`. */
export function createEcsActivities(services: EcsServices) {
  return withRefusals([EcsError, DayuError], {
    ...createRecordActivities(services),
    ...createNodeActivities(services),
    ...createDiskActivities(services),
    ...createGuestActivities(services),
    awaitMachine: createAwaitMachine(services),
    changeMachineRule: createChangeMachineRule(services),
  });
}
