import { DayuError } from '../../services/dayu/contract.ts';
import { RdsError } from '../../services/rds/contract.ts';
import { withRefusals } from '../refusals.ts';
import { createAwaitDatabase } from './await-database.ts';
import { createKeeperActivities } from './keeper-calls.ts';
import { createNodeActivities } from './nodes.ts';
import { createPlanRestore } from './plan-restore.ts';
import { createRecordActivities } from './record.ts';
import type { RdsServices } from './services.ts';
import { createTransferActivities } from './transfer.ts';

/** The RDS activities on the task queue `feitian`. `withRefusals` makes errors of the listed classes non-retryable. */
export function createRdsActivities(services: RdsServices) {
  return withRefusals([RdsError, DayuError], {
    ...createRecordActivities(services),
    ...createNodeActivities(services),
    ...createKeeperActivities(services),
    ...createTransferActivities(services),
    awaitDatabase: createAwaitDatabase(services),
    planRestore: createPlanRestore(services),
  });
}
