import type { JobProgress } from '../contract.ts';
import { type Job, publishedOutput } from './document.ts';

/**
 * What a run has used. Processors and memory count as its tasks have reserved them, for as long as their attempts ran.
 * @param takenOver tasks that a failed run has finished, and paid for
 * @param busyMs counts for tasks that have not finished
 */
export function usageOf(job: Job, { tasks, phase }: JobProgress, takenOver: readonly string[], busyMs: (task: string) => number) {
  const usage = { cpuSeconds: 0, memoryGiBSeconds: 0, bytesRead: 0, bytesStored: 0 };
  for (const [name, { instances, done, attemptMs, lostMs = 0, bytesIn, bytesOut }] of Object.entries(tasks)) {
    const task = job.tasks[name]!;
    if (phase === 'done' && publishedOutput(task)) usage.bytesStored += bytesOut;
    if (takenOver.includes(name)) continue;
    const seconds = Math.max(attemptMs + lostMs, done < instances ? busyMs(name) : 0) / 1_000;
    usage.cpuSeconds += seconds * task.resources.cpu;
    usage.memoryGiBSeconds += (seconds * task.resources.memoryMiB) / 1_024;
    usage.bytesRead += bytesIn;
  }
  return usage;
}
