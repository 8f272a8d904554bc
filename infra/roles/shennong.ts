import { serveAudit } from '../../services/audit/server.ts';
import { serveLineage } from '../../services/lineage/server.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';
import type { ShennongSettings } from '../../services/shennong/role.ts';
import { startShennong } from '../../services/shennong/server.ts';
import { lineageStorage } from './lineage-storage.ts';

/** Starts the role `shennong`, which also serves lineage and the audit log. */
export const start: StartRole = async (config) =>
  startShennong(config, {
    workflows: await config.workflows!(),
    audit: (role, log) => serveAudit(role, config.cluster, log),
    lineage: (role, log) => serveLineage(role, lineageStorage, config.cluster, log),
    ...(config.settings as ShennongSettings | undefined),
  });
