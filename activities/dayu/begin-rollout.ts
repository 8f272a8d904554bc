import type { Placement, Rollout } from '../../services/dayu/contract.ts';
import { presentInstances, runningShareOf } from '../../services/dayu/core/instances.ts';
import type { PlannerInput } from '../../services/dayu/master-contract.ts';
import type { FuxiServices } from '../fuxi/services.ts';
import { explainDayu } from './failures.ts';
import type { DayuServices } from './services.ts';

/**
 * Locks the application for one rollout, and returns the planner's input: nodes, releases, and placements (which version each node should run).
 * Agents are asked what actually runs. If the release has instance counts (`wanted`), Fuxi chooses the nodes. Idempotent for the same run. Failures:
 * UnknownApplication, UnknownVersion, UnknownNode, RolloutInProgress.
 */
export function createBeginRollout({ dayuMaster, dayuAgent, fuxiMaster }: DayuServices & Pick<FuxiServices, 'fuxiMaster'>) {
  return async function beginRollout(request: { workflowId: string; runId: string; rollout: Rollout }): Promise<PlannerInput> {
    try {
      const stored = await dayuMaster.beginRollout(request, { timeoutMs: 6_000 });
      const input = { ...stored, placements: await findInstances(stored, dayuAgent) };
      return await withAssignment(input, fuxiMaster);
    } catch (error) {
      throw explainDayu(error);
    }
  };
}

export async function withAssignment(input: PlannerInput, fuxiMaster: FuxiServices['fuxiMaster']): Promise<PlannerInput> {
  if (!input.wanted) return input;
  const { assignment, missing } = await assign(input, input.wanted, fuxiMaster);
  return { ...input, nodes: await withAssigned(input.nodes, Object.keys(assignment!), fuxiMaster), assignment, missing };
}

/** Adds assigned nodes that Dayu does not know yet: Fuxi can learn slightly earlier than Dayu that a node is back. */
async function withAssigned(
  nodes: PlannerInput['nodes'],
  assigned: readonly string[],
  fuxiMaster: FuxiServices['fuxiMaster'],
): Promise<PlannerInput['nodes']> {
  const unknown = assigned.filter((node) => !nodes.some(({ id }) => id === node));
  if (unknown.length === 0) return nodes;
  const all = (await fuxiMaster.nodes({})).nodes;
  return [...nodes, ...all.filter(({ id }) => unknown.includes(id)).map(({ id, rack }) => ({ id, rack }))];
}

async function assign(
  input: PlannerInput,
  wanted: NonNullable<PlannerInput['wanted']>,
  fuxiMaster: FuxiServices['fuxiMaster'],
): Promise<Pick<PlannerInput, 'assignment' | 'missing'>> {
  const { roles } = input.deployment.release.descriptor;
  const { nodes, missing } = await fuxiMaster.placeServices(
    {
      roles: Object.entries(wanted).map(([name, count]) => {
        const { resources, ports } = roles[name]!;
        return { name, count, ...resources, onePerNode: Object.values(ports).some((port) => port !== 0) };
      }),
      present: presentInstances(input),
      failedStarts: input.failedStarts,
    },
    { timeoutMs: 6_000 },
  );
  return { assignment: nodes, missing };
}

/** A node that does not answer in this time is assumed to run what is assigned to it. */
const AGENT_TIMEOUT_MS = 2_000;

/** A disk may be lost or a process gone, so this asks each agent how much of its placed release (in `earlier`) runs, and sets `found`. */
async function findInstances({ placements, earlier, nodes }: PlannerInput, dayuAgent: DayuServices['dayuAgent']): Promise<Placement[]> {
  return await Promise.all(
    placements.map(async (placement) => {
      const { node, version } = placement;
      const release = earlier.find((each) => each.release.version === version)?.release;
      if (!release || !nodes.some(({ id }) => id === node)) return placement;
      const reply = await dayuAgent(node)
        .instances({}, { timeoutMs: AGENT_TIMEOUT_MS })
        .catch(() => undefined);
      const here = reply?.instances.filter(({ application }) => application === release.application);
      return here ? { ...placement, found: runningShareOf(placement, release.descriptor, here) } : placement;
    }),
  );
}
