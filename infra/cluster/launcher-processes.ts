import { hostname } from 'node:os';
import type { RemedyServices } from '../../activities/shennong/remedy.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { clusterLayoutOf } from '../directory/layout.ts';
import type { ProcessStatus } from '../supervisor/supervisor.ts';
import { callLauncher } from './control.ts';
import type { ClusterStatus } from './events.ts';

/**
 * Lets remedies (workflows that alerts start) find and kill a local cluster's processes. The launcher does the killing, because it knows if a pid was
 * reused. `of` selects one of a role's processes, by its node or its instance name.
 */
export function launcherProcesses(dir: string | undefined): RemedyServices['supervised'] {
  const find = async (pid: number): Promise<ProcessStatus | undefined> => {
    if (dir === undefined) return undefined;
    const status = await callLauncher(clusterLayoutOf(dir).controlSocket, { method: 'status' }).catch(ignoreCodes('NotRunning'));
    return (status as ClusterStatus | undefined)?.processes.find((each) => each.pid === pid);
  };
  return {
    has: async (host, pid) => host === hostname() && (await find(pid)) !== undefined,
    async kill(pid) {
      const found = await find(pid);
      const nodeOrInstance = found?.node ?? found?.instance;
      if (found)
        await callLauncher(clusterLayoutOf(dir!).controlSocket, {
          method: 'kill',
          role: found.role,
          ...(nodeOrInstance ? { of: nodeOrInstance } : {}),
        });
    },
  };
}
