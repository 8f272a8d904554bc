/**
 * The activities of `shennongRemedy`, the workflow that reacts to an alert with a remedy: it drains a sick node, retires a slow disk, or kills a hung
 * process. A `Trouble` is such an alert with the node, disk or process that it is about.
 */
import { isDeepStrictEqual } from 'node:util';
import type { fuxiMasterService } from '../../services/fuxi/master-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { MasterContract } from '../../services/pangu/master-contract.ts';
import type { shennongService } from '../../services/shennong/contract.ts';
import { planRemedy } from '../../services/shennong/core/plan-remedy.ts';
import { troubleOf } from '../../services/shennong/core/troubles.ts';
import type { RemedyPlan, Trouble } from '../../services/shennong/remedy-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';

export interface RemedyServices {
  shennong: Pick<ServiceClient<typeof shennongService>, 'firing'>;
  fuxiMaster: ServiceClient<typeof fuxiMasterService>;
  panguMaster: ServiceClient<MasterContract>;
  /** The processes that the launcher of a local cluster runs. */
  supervised: { has(host: string, pid: number): Promise<boolean>; kill(pid: number): Promise<void> };
}

const POLL_MS = 10_000;

export function createRemedyActivities({ shennong, fuxiMaster, panguMaster, supervised }: RemedyServices) {
  const firingTroubles = async (): Promise<Trouble[]> => (await shennong.firing({})).events.flatMap((each) => troubleOf(each) ?? []);
  const isAmong = (all: readonly Trouble[], trouble: Trouble): boolean => all.some((each) => isDeepStrictEqual(each, trouble));
  return {
    /**
     * Acts only if the alert is really firing, whoever started the workflow. Queries only the master that this alert concerns, because another master
     * may be the process that hangs.
     */
    async planRemedy(trouble: Trouble): Promise<RemedyPlan> {
      const firing = await firingTroubles();
      if (!isAmong(firing, trouble)) return { action: { kind: 'none' }, text: 'the alert has ended' };
      const { servers = [] } = trouble.alert === 'DiskSlow' ? await panguMaster.space({}) : {};
      return planRemedy(trouble, {
        nodes: trouble.alert === 'NodeSick' ? (await fuxiMaster.nodes({})).nodes : [],
        disks: servers.find(({ node }) => 'node' in trouble && node === trouble.node)?.disks ?? [],
        isSupervised: trouble.alert === 'ProcessHangs' && (await supervised.has(trouble.host, trouble.pid)),
        firing,
      });
    },

    awaitAlertEnd: (trouble: Trouble): Promise<void> =>
      withHeartbeats(async ({ sleep }) => {
        while (isAmong(await firingTroubles(), trouble)) await sleep(POLL_MS);
      }),

    drainSickNode: async (request: { node: string; reason: string }): Promise<void> => void (await fuxiMaster.drain(request)),
    retireDisk: async (request: { node: string; path: string }): Promise<void> => void (await panguMaster.retireDisk(request)),
    killProcess: ({ pid }: { pid: number }): Promise<void> => supervised.kill(pid),
  };
}
