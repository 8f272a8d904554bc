import type { ServiceHandlers } from '../../kuafu/contract.ts';
import type { nuwaService, ServerStatus } from '../contract.ts';
import type { NuwaContext } from './context.ts';

/** The `status` RPC of a Nuwa server. `founder` bootstraps a new group: the members that it `waitsFor` are reported if there is no other problem. */
export function statusHandler(nuwa: NuwaContext): ServiceHandlers<typeof nuwaService>['status'] {
  const startedMs = nuwa.clock.monotonicMs();
  return async () => statusOf(nuwa, nuwa.clock.monotonicMs() - startedMs);
}

function statusOf({ group, watchers, zookeeper, founder }: NuwaContext, uptimeMs: number): ServerStatus {
  const { config, progress, problems, ...memberStatus } = group.status();
  const waitsFor = founder?.waitsFor;
  const { revision, nodes } = group.state;
  const listener = zookeeper();
  const allProblems = [...(problems.length > 0 ? problems : [waitsFor]), listener?.problem];
  return {
    ...memberStatus,
    revision,
    nodes,
    problems: allProblems.filter((problem) => problem !== undefined),
    watches: watchers.size,
    members: [...config.members],
    progress: [...progress],
    zookeeper: listener?.address,
    uptimeMs: Math.round(uptimeMs),
  };
}
