/** Chooses the attempts that a user asks for. */

import { stageNameOf } from '../plan/key-stages.ts';

interface AttemptFilter {
  task?: string | undefined;
  instance?: number | undefined;
}

/** The function of a task with `cache.by` runs in a stage, whose attempts count as the task's. */
export const matchesFilter = (attempt: { task: string; instance: number }, { task, instance }: AttemptFilter): boolean =>
  (task === undefined || [task, stageNameOf(task, 'calls')].includes(attempt.task)) && attempt.instance === (instance ?? attempt.instance);
