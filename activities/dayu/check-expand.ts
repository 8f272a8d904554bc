import { expandProblems } from '../../services/dayu/core/nodes-checks.ts';
import type { Expand } from '../../services/dayu/nodes-contract.ts';
import { readClusterState } from './cluster-state.ts';
import { invalidNodeChange } from './node-failures.ts';
import type { NodeServices } from './node-services.ts';

/** First step of adding nodes to the cluster: checks whether they may join the existing ones (`members`). Failures: InvalidExpand. */
export function createCheckExpand(services: Pick<NodeServices, 'nuwa' | 'panguMaster'>) {
  return async function checkExpand(document: Expand): Promise<{ nodesAfter: number }> {
    const clusterState = await readClusterState(services);
    const problems = expandProblems(document, clusterState);
    if (problems.length > 0) throw invalidNodeChange('InvalidExpand', problems);
    return { nodesAfter: clusterState.members.length + document.nodes.length };
  };
}
