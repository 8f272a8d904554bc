/**
 * The activities of `shennongRemedy`, the workflow that reacts to an alert with a remedy: it drains a sick node, retires a slow disk, or kills a hung
 * process. A `RemedyTarget` is such an alert with the node, disk or process that it is about.
 */
import { isDeepStrictEqual } from 'node:util';
import type { fuxiMasterService } from '../../services/fuxi/master-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { MasterContract } from '../../services/pangu/master-contract.ts';
import type { shennongService } from '../../services/shennong/contract.ts';
import { planRemedy } from '../../services/shennong/core/plan-remedy.ts';
import { remedyTargetOf } from '../../services/shennong/core/remedy-targets.ts';
import type { RemedyPlan, RemedyTarget } from '../../services/shennong/remedy-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';

export interface RemedyServices {
  shennong: Pick<ServiceClient<typeof shennongService>, 'firing'>;
  fuxiMaster: ServiceClient<typeof fuxiMasterService>;
  panguMaster: ServiceClient<MasterContract>;
  /** The processes that the launcher of a local cluster or the agents of hosts run. */
  supervised: { isByAgents?: true; has(host: string, pid: number): Promise<boolean>; kill(pid: number, host?: string): Promise<void> };
}

const POLL_MS = 10_000;

export function createRemedyActivities({ shennong, fuxiMaster, panguMaster, supervised }: RemedyServices) {
  const firingTargets = async (): Promise<RemedyTarget[]> =>
    (await shennong.firing({})).events.flatMap((each) => remedyTargetOf(each) ?? []);
  const isAmong = (all: readonly RemedyTarget[], target: RemedyTarget): boolean => all.some((each) => isDeepStrictEqual(each, target));
  return {
    /**
     * Acts only if the alert is really firing, whoever started the workflow. Queries only the master that this alert concerns, because another master
     * may be the process that hangs.
     */
    async planRemedy(target: RemedyTarget): Promise<RemedyPlan> {
      const firing = await firingTargets();
      if (!isAmong(firing, target)) return { action: { kind: 'none' }, text: 'the alert has ended' };
      const { servers = [] } = target.alert === 'DiskSlow' ? await panguMaster.space({}) : {};
      return planRemedy(target, {
        nodes: target.alert === 'NodeSick' ? (await fuxiMaster.nodes({})).nodes : [],
        disks: servers.find(({ node }) => 'node' in target && node === target.node)?.disks ?? [],
        isSupervised: target.alert === 'ProcessHangs' && (await supervised.has(target.host, target.pid)),
        hasAgents: supervised.isByAgents,
        firing,
      });
    },

    awaitAlertEnd: (target: RemedyTarget): Promise<void> =>
      withHeartbeats(async ({ sleep }) => {
        while (isAmong(await firingTargets(), target)) await sleep(POLL_MS);
      }),

    drainSickNode: async (request: { node: string; reason: string }): Promise<void> => void (await fuxiMaster.drain(request)),
    retireDisk: async (request: { node: string; path: string }): Promise<void> => void (await panguMaster.retireDisk(request)),
    killProcess: ({ pid, host }: { pid: number; host?: string | undefined }): Promise<void> => supervised.kill(pid, host),
  };
}
