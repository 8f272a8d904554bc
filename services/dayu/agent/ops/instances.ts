import type { ServiceHandlers } from '../../../kuafu/contract.ts';
import type { dayuAgentService } from '../../agent-contract.ts';
import { readable } from '../../readable.ts';
import type { Agent } from '../agent.ts';
import { withProcessorTime } from '../processor-time.ts';

/** Lists the instances on this node that the caller may read, with their current state. */
export function createInstances(agent: Pick<Agent, 'list' | 'deployments'>): ServiceHandlers<typeof dayuAgentService>['instances'] {
  return async (_, { caller }) => ({
    instances: await withProcessorTime(readable(caller, agent.list())),
    applications: readable(
      caller,
      agent.deployments().map(({ release }) => release),
    ).map(({ application }) => application),
  });
}
