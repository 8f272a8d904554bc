import { createAwaitMachine } from './await-machine.ts';
import { createDiskActivities } from './disks.ts';
import { createGuestActivities } from './guest.ts';
import { createNodeActivities } from './nodes.ts';
import { createRecordActivities } from './record.ts';
import { createChangeMachineRule } from './rules.ts';
import { type EcsServices, explained } from './services.ts';

/** The activities for machines on the task queue `feitian`. */
export function createEcsActivities(services: EcsServices) {
  const all = {
    ...createRecordActivities(services),
    ...createNodeActivities(services),
    ...createDiskActivities(services),
    ...createGuestActivities(services),
    awaitMachine: createAwaitMachine(services),
    changeMachineRule: createChangeMachineRule(services),
  };
  return Object.fromEntries(Object.entries(all).map(([name, activity]) => [name, explained<never, unknown>(activity)])) as typeof all;
}
