import type { JobPlan, JobProgress } from '../../progress-contract.ts';
import { type Job, publishedOutput } from '../document/job.ts';

/**
 * Computes the resource usage of a job's run, for accounting: the CPU and memory that each task reserved, for as long as its attempts ran.
 * @param takenOver tasks reused from an earlier, failed run, which was already charged for them
 * @param busyMs the busy container time of a task, used if the task has not finished
 */
export function usageOf(
  job: Job,
  plan: JobPlan | undefined,
  { tasks, phase }: JobProgress,
  takenOver: readonly string[],
  busyMs: (task: string) => number,
) {
  const usage = { cpuSeconds: 0, memoryGiBSeconds: 0, bytesRead: 0, bytesStored: 0 };
  for (const [name, { instances, done, attemptMs, lostMs = 0, bytesIn, bytesOut }] of Object.entries(tasks)) {
    const task = job.tasks[name]!;
    if (phase === 'done' && (publishedOutput(task) || task.load)) usage.bytesStored += bytesOut;
    if (takenOver.includes(name)) continue;
    const seconds = Math.max(attemptMs + lostMs, done < instances ? busyMs(name) : 0) / 1_000;
    const { resources } = plan?.tasks[name] ?? task;
    usage.cpuSeconds += seconds * resources.cpu;
    usage.memoryGiBSeconds += (seconds * resources.memoryMiB) / 1_024;
    usage.bytesRead += bytesIn;
  }
  return usage;
}
