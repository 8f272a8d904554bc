import { serveAudit } from '../../services/audit/server.ts';
import { outsideObjectsClient } from '../../services/connections/client.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import { serveLineage } from '../../services/lineage/server.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';
import type { ShennongSettings } from '../../services/shennong/role.ts';
import { type ShennongPorts, startShennong } from '../../services/shennong/server.ts';
import { readHost } from '../directory/host-file.ts';
import { storageWithBuckets } from './lineage-buckets.ts';
import { serveStates } from './serve-states.ts';

/** Starts the role `shennong`, which also serves lineage, the states of outputs and periods, and the audit log. */
export const start: StartRole = async (config) =>
  startShennong(config, {
    workflows: await config.workflows!(),
    replicas: monitoringReplicas(process.env.FEITIAN_DIR),
    audit: (role, log) => serveAudit(role, config.cluster, log),
    async lineage(role, log) {
      // These have their own connections, so that long calls don't hold up the role.
      const db = await role.openDatabase({ connectionsMax: 3 });
      const storage = storageWithBuckets(outsideObjectsClient(role.kuafu, config.cluster));
      return [serveLineage(role, db, storage, config.cluster, log), await serveStates(role, config, db, storage)];
    },
    ...(config.settings as ShennongSettings | undefined),
  });

function monitoringReplicas(dir: string | undefined): ShennongPorts['replicas'] {
  if (!dir || !readHost(dir)) return undefined;
  const at = (port: number) => () => readHost(dir)!.control.map(({ address }) => `http://${address}:${port}`);
  return { prometheus: at(PORTS.prometheus), alertmanager: at(PORTS.alertmanager) };
}
