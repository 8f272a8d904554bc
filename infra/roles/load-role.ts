import { onDemand } from '../../services/base/on-demand.ts';
import type { RoleConfig, RunningRole } from '../../services/roles/config-contract.ts';
import { type RoleName, roleOf } from './all.ts';

/** Starts a role in this process. Connects to Temporal when the role first needs it, and disconnects at `stop` or `end` (a final stop). */
export async function startRole(name: RoleName, config: RoleConfig): Promise<RunningRole> {
  const start = await roleOf(name).load();
  const port = onDemand(async () => (await import('../temporal/workflow-port.ts')).createWorkflowPort(config.temporal!));
  const disconnect = async (): Promise<void> => (await port.ifOpened())?.close();
  const thenDisconnect = (stop: () => Promise<void>) => () => stop().finally(disconnect);
  try {
    const role = await start({ ...config, workflows: port.get });
    return { ...role, stop: thenDisconnect(role.stop), ...(role.end ? { end: thenDisconnect(role.end) } : {}) };
  } catch (error) {
    await disconnect();
    throw error;
  }
}
