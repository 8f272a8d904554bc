import type { ServiceHandlers } from '../../../kuafu/contract.ts';
import type { dayuAgentService } from '../../contract.ts';
import type { Agent } from '../agent.ts';
import { withProcessorTime } from '../processor-time.ts';

/** Lists all instances on this node with their current state. */
export function createInstances(agent: Pick<Agent, 'list' | 'deployments'>): ServiceHandlers<typeof dayuAgentService>['instances'] {
  return async () => ({
    instances: await withProcessorTime(agent.list()),
    applications: agent.deployments().map(({ release }) => release.application),
  });
}
