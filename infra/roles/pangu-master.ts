import { commitLoads } from '../../services/odps/loads/commit-loads.ts';
import { publishObjects } from '../../services/oss/files/participant.ts';
import { type MasterOptions, startMaster } from '../../services/pangu/master/server.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';

/** Starts the role `pangu-master`, which publishes a job's objects and SQL tables in the same transaction as its directories. */
export const start = (config: RoleConfig, options: MasterOptions = {}): ReturnType<typeof startMaster> =>
  startMaster(config, { ...options, participants: { objects: publishObjects, tables: commitLoads } });
