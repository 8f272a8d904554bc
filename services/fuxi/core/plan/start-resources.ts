/** The resources with which a task starts: those of its document, or more if its input or its last run call for that. */
import type { Resources } from '../../contract.ts';
import type { Task } from '../document/job.ts';
import type { PlannedJob } from './planned-job.ts';

/** The MiB to which tasks have grown in earlier runs, by `memoryKeyOf`. */
export type NeededMemory = Record<string, number>;

/** A change of the document's memory discards what was learnt. */
export const memoryKeyOf = ({ name, resources }: Task): string => `${name} ${resources.memoryMiB}`;

export function startResources(task: Task, { tasks, neededMemory }: PlannedJob): Resources {
  const { resources, memoryMiBMax = Number.POSITIVE_INFINITY } = task;
  const { cpu, memoryMiB: plannedMiB } = tasks[task.name]!.size ?? resources;
  const memoryMiB = Math.min(memoryMiBMax, Math.max(plannedMiB, neededMemory?.[memoryKeyOf(task)] ?? 0));
  return memoryMiB > resources.memoryMiB ? { ...resources, cpu: memoryMiB < plannedMiB ? resources.cpu : cpu, memoryMiB } : resources;
}
