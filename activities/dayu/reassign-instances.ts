import type { PlannerInput } from '../../services/dayu/master-contract.ts';
import type { FuxiServices } from '../fuxi/services.ts';
import { withAssignment } from './begin-rollout.ts';

/** Has Fuxi choose again, among the nodes that are up now, for a rollout that has lost one. */
export function createReassignInstances({ fuxiMaster }: Pick<FuxiServices, 'fuxiMaster'>) {
  return async function reassignInstances(input: PlannerInput): Promise<PlannerInput> {
    const { nodes } = await fuxiMaster.nodes({}, { timeoutMs: 6_000 });
    return await withAssignment({ ...input, nodes: nodes.map(({ id, rack }) => ({ id, rack })) }, fuxiMaster);
  };
}
