import type { DayuAgent, Instance, ObserveOptions } from '../../services/dayu/agent-contract.ts';
import { runAgentRequest } from './run-agent-request.ts';

/** Watches an application's instances on this node for `ms`. A retry starts from the beginning. Task queue `tubo:<node>`. Failures: Unhealthy. */
export function createObserve(agent: DayuAgent) {
  return async function observe({ application, ...options }: ObserveOptions & { application: string }): Promise<Instance[]> {
    return await runAgentRequest((control) => agent.observe(application, { ...control, ...options }));
  };
}
