/** Completes the input of a TaskMaster whose calls cost money or time: it keeps finished instances, holds to rates, and backs off. */

import { isDivided, type Task } from '../../services/fuxi/core/document/job.ts';
import { onNewNodes } from '../../services/fuxi/core/plan/node-version.ts';
import type { JobRun } from './job-run.ts';
import type { TaskMasterRunnerInput } from './task-master-runner.ts';
import { has } from './version.ts';

export function withCalls(run: JobRun, task: Task, given: TaskMasterRunnerInput): TaskMasterRunnerInput {
  const [{ skipping }, { callIntervalsMs }, input] = [run.planned!.tasks[task.name]!, task, { ...given }];
  // The instances of a task with batches have their journals.
  if (skipping?.savedWork && skipping.key?.instances && !isDivided(task) && has('one-plan')) input.keepsInstances = true;
  if (!callIntervalsMs) return input;
  if (Object.keys(callIntervalsMs).length > 0) {
    input.task = onNewNodes(input.task);
    input.settings = { ...input.settings, callIntervalsMs };
  }
  // A user who has set a delay, or forbidden retries, has a policy of their own.
  if (task.retryDelayMs !== undefined || task.maxAttempts === 1 || !has('one-plan')) return input;
  const narrowing = input.settings?.narrowing;
  return { ...input, backsOff: true, ...(narrowing && { settings: { ...input.settings, narrowing: { ...narrowing, backsOff: true } } }) };
}
