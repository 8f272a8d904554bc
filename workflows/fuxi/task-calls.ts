/** Completes the input of a TaskMaster whose calls cost money or time: it keeps finished instances, holds to rates, and backs off. */

import { isDivided, type Task } from '../../services/fuxi/core/document/job.ts';
import type { JobRun } from './job-run.ts';
import type { TaskMasterRunnerInput } from './task-master-runner.ts';

export function withCalls(run: JobRun, task: Task, given: TaskMasterRunnerInput): TaskMasterRunnerInput {
  const { skipping } = run.planned!.tasks[task.name]!;
  // The instances of a task with batches have their journals.
  const keepsInstances = skipping?.savedWork && skipping.key?.instances && !isDivided(task);
  const input = withRates(task, keepsInstances ? { ...given, keepsInstances: true } : given);
  if (!task.callIntervalsMs) return input;
  // A user who has set a delay, or forbidden retries, has a policy of their own.
  if (task.retryDelayMs !== undefined || task.maxAttempts === 1) return input;
  const narrowing = input.settings?.narrowing;
  return { ...input, backsOff: true, ...(narrowing && { settings: { ...input.settings, narrowing: { ...narrowing, backsOff: true } } }) };
}

function withRates({ callIntervalsMs = {} }: Task, input: TaskMasterRunnerInput): TaskMasterRunnerInput {
  if (Object.keys(callIntervalsMs).length === 0) return input;
  return { ...input, settings: { ...input.settings, callIntervalsMs } };
}
