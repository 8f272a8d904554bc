import { onDemand } from '../../../services/base/on-demand.ts';
import type { RoleConfig, RunningRole, StartRole } from '../../../services/roles/config-contract.ts';
import { type RoleName, roleOf, type WiredRoleName } from '../../roles/all.ts';

const WIRING: Record<WiredRoleName, () => Promise<{ start: StartRole }>> = {
  'pangu-master': () => import('../../roles/pangu-master.ts'),
  'dayu-master': () => import('../../roles/dayu-master.ts'),
  shennong: () => import('../../roles/shennong.ts'),
  oss: () => import('../../roles/oss.ts'),
  ots: () => import('../../roles/ots.ts'),
  balancer: () => import('../../roles/balancer.ts'),
  worker: () => import('../../worker/server.ts'),
  gate: () => import('../../gate/server.ts'),
  pages: () => import('../../pages/server.ts'),
};

const loadRole = async (name: RoleName): Promise<StartRole> => roleOf(name).load?.() ?? (await WIRING[name as WiredRoleName]()).start;

/** Starts a role in this process. Connects to Temporal when the role first needs it, and disconnects at `stop` or `end` (a final stop). */
export async function startRole(name: RoleName, config: RoleConfig): Promise<RunningRole> {
  const start = await loadRole(name);
  const port = onDemand(async () => (await import('../../temporal/workflow-port.ts')).createWorkflowPort(config.temporal!));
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
