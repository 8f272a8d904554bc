import type { DayuAgent, DeployOptions, Instance } from '../../services/dayu/agent-contract.ts';
import type { Deployment } from '../../services/dayu/contract.ts';
import { runAgentRequest } from './run-agent-request.ts';

/**
 * Has this node's agent run a deployment (a release with its configuration), unless it is already running and healthy. Task queue `tubo:<node>`.
 * Failures: BadPackage, StorageFailed, StartFailed, Unhealthy, Superseded.
 */
export function createDeploy(agent: DayuAgent) {
  return async function deploy({ deployment, ...options }: DeployOptions & { deployment: Deployment }): Promise<Instance[]> {
    return await runAgentRequest((control) => agent.deploy(deployment, { ...control, ...options }));
  };
}
