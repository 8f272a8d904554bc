import { runningProcesses } from '../../base/running-processes.ts';
import type { Instance } from '../agent-contract.ts';

/** Adds to each local instance the CPU time that its processes have used. */
export async function withProcessorTime(instances: readonly Instance[]): Promise<Instance[]> {
  const seconds = await secondsByGroup(new Set(instances.flatMap(({ pid }) => pid ?? [])));
  return instances.map((instance) => {
    const processorSeconds = instance.pid === undefined ? undefined : seconds.get(instance.pid);
    return processorSeconds === undefined ? instance : { ...instance, processorSeconds };
  });
}

/** Returns the processor time of each process group. Each instance is the leader of its own group. */
async function secondsByGroup(groups: ReadonlySet<number>): Promise<Map<number, number>> {
  const seconds = new Map<number, number>();
  if (groups.size === 0) return seconds;
  for (const { group, processorSeconds } of await runningProcesses())
    if (groups.has(group)) seconds.set(group, (seconds.get(group) ?? 0) + processorSeconds);
  return seconds;
}
