import { shrinkProblems } from '../../services/dayu/core/nodes-checks.ts';
import { SHRINK_LOCK_PATH, type Shrink, type ShrinkFacts } from '../../services/dayu/nodes-contract.ts';
import { Guests } from '../../services/ecs/client.ts';
import { DatabaseRecords } from '../../services/rds/client.ts';
import { type Holder, releaseRunLock, takeRunLock } from '../run-lock.ts';
import { readClusterState } from './cluster-state.ts';
import { invalidNodeChange } from './node-failures.ts';
import type { NodeServices } from './node-services.ts';

/**
 * First step of a shrink (removing nodes): checks that they may leave, and locks out other shrinks until `endShrink`. `holder` is the calling
 * workflow run. Returns what each leaving node stores. Failures: InvalidShrink.
 */
export function createBeginShrink(services: NodeServices) {
  return async function beginShrink({ holder, document }: { holder: Holder; document: Shrink }): Promise<ShrinkFacts> {
    // Shrinks exclude each other, because each checks the remaining nodes as if no other nodes were leaving.
    const other = await takeRunLock(services, SHRINK_LOCK_PATH, holder);
    const facts = {
      ...(await readClusterState(services)),
      databases: await new DatabaseRecords(services.nuwa).list(),
      machines: await new Guests(services.nuwa).list(),
    };
    const problems = shrinkProblems(document, facts, other?.workflowId);
    if (problems.length > 0) {
      if (!other) await releaseRunLock(services, SHRINK_LOCK_PATH, holder);
      throw invalidNodeChange('InvalidShrink', problems);
    }
    const nodes = document.nodes.map((id) => {
      const { rack } = facts.members.find((member) => member.id === id)!;
      const held = facts.servers.find(({ node }) => node === id);
      return { id, rack, replicas: held?.replicas ?? 0, bytes: held?.bytes ?? 0 };
    });
    return { nodes, nodesAfter: facts.members.length - nodes.length };
  };
}
