import { recordLineage } from '../../services/lineage/participant.ts';
import { commitLoads } from '../../services/odps/loads/commit-loads.ts';
import { moveCursors } from '../../services/odps/store/cursors.ts';
import { publishObjects } from '../../services/oss/files/participant.ts';
import { type MasterOptions, startMaster } from '../../services/pangu/master/server.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import { lineageStorage } from './lineage-storage.ts';

/** Starts the role `pangu-master`, which publishes a job's objects, SQL tables, lineage and cursors in the same transaction as its directories. */
export const start = (config: RoleConfig, options: MasterOptions = {}): ReturnType<typeof startMaster> =>
  startMaster(config, {
    ...options,
    participants: {
      objects: { commit: publishObjects },
      tables: { commit: commitLoads },
      lineage: recordLineage(lineageStorage),
      cursors: moveCursors,
    },
  });
