import { isCancellation, proxyActivities } from '@temporalio/workflow';
import type { NodeActivities } from '../../activities/index.ts';
import type { Candidate, ProbedNode } from '../../services/ecs/core/placement.ts';
import { tuboQueue } from '../../services/fuxi/contract.ts';
import { rootCauseOf } from '../root-cause.ts';

/** Asks each node what it `lacks` for each engine (way to run a guest: KVM, container, emulation). A node that does not answer supports none. */
export function probeNodes(nodes: readonly Candidate[]): Promise<ProbedNode[]> {
  const probe = async (node: Candidate): Promise<ProbedNode> => {
    const { probeMachineNode } = proxyActivities<Pick<NodeActivities, 'probeMachineNode'>>({
      taskQueue: tuboQueue(node.id),
      scheduleToStartTimeout: '10 seconds',
      startToCloseTimeout: '30 seconds',
      retry: { maximumAttempts: 1 },
      summary: `what can ${node.id} run`,
    });
    try {
      return { ...node, ...(await probeMachineNode.executeWithOptions({ summary: 'ask a node which guests it can run' }, [])) };
    } catch (error) {
      if (isCancellation(error)) throw error;
      const lack = `Tubo did not answer, or is of a version without ECS (${rootCauseOf(error).message.slice(0, 60)})`;
      return { ...node, lacks: { kvm: lack, container: lack, emulation: lack }, models: {} };
    }
  };
  return Promise.all(nodes.map(probe));
}
