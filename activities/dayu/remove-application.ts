import type { DayuAgent } from '../../services/dayu/agent-contract.ts';
import { runAgentRequest } from './run-agent-request.ts';

/** Stops all instances of an application on this node. Idempotent. Task queue `tubo:<node>`. Failures: StorageFailed, Superseded. */
export function createRemoveApplication(agent: DayuAgent) {
  return async function removeApplication({ application }: { application: string }): Promise<void> {
    await runAgentRequest((control) => agent.remove(application, control));
  };
}
