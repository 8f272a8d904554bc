import { systemClock } from '../../../services/base/clock.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { NODES_PATH } from '../../../services/fuxi/contract.ts';
import { readRemoved } from '../../../services/hosts/client.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import type { MasterContract } from '../../../services/pangu/master-contract.ts';
import { PANGU_WORKFLOWS } from '../../../services/pangu/work-contract.ts';
import { type MaintenanceServices, startUnlessIdInUse } from './maintenance.ts';

const POLL_MS = 5_000;
const DRAIN_AGAIN_MS = 5 * 60_000;

/** Re-creates the replicas of dead hosts that were removed, as soon as enough nodes are up, and then forgets their nodes. */
export function startForgettingRemovedHosts({ nuwa, client, log }: MaintenanceServices, panguMaster: ServiceClient<MasterContract>): Loop {
  const nextDrainAtMs = new Map<string, number>();
  const forgotten = new Set<string>();
  const round = async (): Promise<void> => {
    for (const { name: node } of await readRemoved(nuwa)) {
      if (forgotten.has(node)) continue;
      const { servers, replicasMax } = await panguMaster.servers({});
      const server = servers.find((each) => each.node === node);
      if (server?.up) continue;
      await nuwa.delete(`${NODES_PATH}/${node}`).catch(ignoreCodes('NoNode'));
      const hasTargets = servers.filter(({ up, draining }) => up && !draining).length >= replicasMax;
      if (!server) {
        await panguMaster.forgetNode({ node });
        forgotten.add(node);
      } else if (hasTargets && Date.now() >= (nextDrainAtMs.get(node) ?? 0)) {
        await startUnlessIdInUse(client, PANGU_WORKFLOWS.drain, { workflowId: `drain-${node}`, args: [{ nodes: [node] }] });
        nextDrainAtMs.set(node, Date.now() + DRAIN_AGAIN_MS);
      }
    }
  };
  return startLoop({ name: 'hosts.forget', intervalMs: POLL_MS, clock: systemClock, log, round });
}
