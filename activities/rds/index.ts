import { createAwaitDatabase } from './await-database.ts';
import { createKeeperActivities } from './keeper-calls.ts';
import { createNodeActivities } from './nodes.ts';
import { createPlanRestore } from './plan-restore.ts';
import { createRecordActivities } from './record.ts';
import { explained, type RdsServices } from './services.ts';

/** The activities for databases on the task queue `feitian`. */
export function createRdsActivities(services: RdsServices) {
  const all = {
    ...createRecordActivities(services),
    ...createNodeActivities(services),
    ...createKeeperActivities(services),
    awaitDatabase: createAwaitDatabase(services),
    planRestore: createPlanRestore(services),
  };
  return Object.fromEntries(Object.entries(all).map(([name, activity]) => [name, explained<never, unknown>(activity)])) as typeof all;
}
