import type { DayuAgent, Instance, ObserveOptions } from '../../services/dayu/contract.ts';
import { runOrder } from './run-order.ts';

/** Watches an application's instances on this node for `ms`. A retry starts from the beginning. Task queue `tubo:<node>`. Failures: Unhealthy. */
export function createObserve(agent: DayuAgent) {
  return async function observe({ application, ...options }: ObserveOptions & { application: string }): Promise<Instance[]> {
    return await runOrder((control) => agent.observe(application, { ...control, ...options }));
  };
}
