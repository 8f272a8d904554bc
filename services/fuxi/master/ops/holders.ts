import type { FuxiMaster } from '../master.ts';

/** FuxiMaster's method `holders`: lists the containers and resources that each workflow holds, sorted by CPU, highest first. */
export function createHolders({ pool }: FuxiMaster) {
  return async () => {
    const jobs = new Map<
      string,
      { workflowId: string; group: string; containers: number; wanted: number; cpu: number; memoryMiB: number }
    >();
    for (const { taskWorkflowId: workflowId, group, want, containers, resources } of pool.requesters.values()) {
      if (want + containers.size === 0) continue;
      const groupName = group.name.replace(/\/$/, '');
      const job = jobs.get(workflowId) ?? { workflowId, group: groupName, containers: 0, wanted: 0, cpu: 0, memoryMiB: 0 };
      jobs.set(workflowId, job);
      job.containers += containers.size;
      job.wanted += want;
      job.cpu += containers.size * resources.cpu;
      job.memoryMiB += containers.size * resources.memoryMiB;
    }
    return { jobs: [...jobs.values()].sort((a, b) => b.cpu - a.cpu) };
  };
}
