import type { Application } from '../../services/dayu/contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { NodeServices } from './node-services.ts';
import type { DayuServices } from './services.ts';

const POLL_MS = 2_000;

interface Request {
  node: string;
  /** If every application on the node is locked by a running rollout, wait until one is unlocked. @default false */
  untilFree?: boolean;
}

/** Activity that lists the applications assigned to a node, so that a shrink can move them off it. */
export function createApplicationsOn({ dayuMaster, isRunning }: Pick<DayuServices, 'dayuMaster'> & Pick<NodeServices, 'isRunning'>) {
  const read = async (node: string): Promise<Application[]> => {
    const { applications } = await dayuMaster.applications({});
    return applications.filter(({ placements }) => placements.some((placement) => placement.node === node));
  };
  /** A rollout that was terminated in Temporal holds no lock, even though its end is not recorded yet. */
  const isLocked = async ({ rollout }: Application): Promise<boolean> =>
    rollout?.state === 'running' && (await isRunning(rollout.workflowId, rollout.runId));
  const readWhenUnlocked = (node: string): Promise<Application[]> =>
    withHeartbeats(async ({ check, report: reportProgress, sleep }) => {
      for (;;) {
        const onNode = await read(node);
        const locked = await Promise.all(onNode.map(isLocked));
        if (!locked.every(Boolean) || onNode.length === 0) return onNode;
        check();
        reportProgress({ waitsFor: onNode.map(({ rollout }) => rollout?.workflowId) });
        await sleep(POLL_MS);
      }
    });

  return async function applicationsOn({ node, untilFree }: Request): Promise<{ application: string; configuration: number }[]> {
    const onNode = untilFree ? await readWhenUnlocked(node) : await read(node);
    return onNode.flatMap(({ application, placements }) =>
      placements.filter((placement) => placement.node === node).map(({ configuration }) => ({ application, configuration })),
    );
  };
}
