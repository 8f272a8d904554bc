/** For `feitian status`: finds processes that a cluster needs but that are not registered in Nuwa. */
import { childrenOf } from '../../../services/dayu/client.ts';
import { NODES_PATH } from '../../../services/fuxi/contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { isRoleName, type RoleName } from '../../roles/all.ts';
import type { RegisteredProcess } from '../../roles/registered-processes.ts';
import { processName } from '../../supervisor/process-run.ts';
import type { ProcessStatus } from '../../supervisor/supervisor.ts';

const EFFECT_IF_MISSING: Partial<Record<RoleName, string>> = {
  'pangu-master': 'no file can be opened',
  'fuxi-master': 'no job gets a container',
  'dayu-master': 'no service can be changed or moved, and no job gets its secrets',
  worker: 'no job or rollout goes on',
  shennong: 'alerts and jobs leave no record',
};

/** Checks a multi-host cluster, which has no launcher (the supervisor of a local one) to ask. @returns one line per missing process, with advice */
export async function describeMissingProcesses(
  { cluster, nuwa }: ClusterConnection,
  processes: readonly RegisteredProcess[],
): Promise<string[]> {
  const runs = (role: string, node?: string): boolean =>
    processes.some((each) => each.roles.includes(role) && (node === undefined || each.node === node));
  const needed = {
    ...EFFECT_IF_MISSING,
    ...(cluster.router ? { router: 'no service can be reached' } : {}),
    ...(cluster.oss ? { oss: 'S3 clients get no answer' } : {}),
    ...(cluster.ots ? { ots: 'DynamoDB clients get no answer' } : {}),
  };
  const nodes = (await childrenOf(nuwa, NODES_PATH)).map(({ path }) => path.slice(NODES_PATH.length + 1));
  return [
    ...Object.entries(needed).flatMap(([role, effect]) => (runs(role) ? [] : `no ${role} runs, so ${effect}. Start it on its host`)),
    ...nodes.flatMap((node) => {
      const missing = ['pangu-chunk', 'tubo'].filter((role) => !runs(role, node));
      return missing.length === 0
        ? []
        : `${node} has no ${missing.join(' and no ')}: it is down, hangs, or is cut off. Start it on its host`;
    }),
  ];
}

/** Grace period for a process to register after it has become ready. */
const REGISTRATION_GRACE_MS = 15_000;

/** Ready processes that are not registered in Nuwa. `masters` and `node` run several roles. A local Postgres, Temporal and monitoring never register. */
export function unregisteredProcesses(started: readonly ProcessStatus[], registered: readonly RegisteredProcess[]): ProcessStatus[] {
  const registers = (role: string): boolean =>
    (isRoleName(role) && role !== 'postgres' && role !== 'temporal') || role === 'masters' || role === 'node';
  return started.filter(
    ({ role, pid, uptimeMs = 0 }) => registers(role) && uptimeMs > REGISTRATION_GRACE_MS && !registered.some((each) => each.pid === pid),
  );
}

export const describeUnregistered = ({ role, node, instance, pid }: ProcessStatus): string =>
  `${processName(role, node ?? instance)} runs, but has no session in Nuwa. If that lasts, it hangs; the launcher starts it again after: kill -KILL ${pid}`;
