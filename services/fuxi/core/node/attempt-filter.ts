/** Chooses the attempts that a user asks for. */

import { isOrCalls } from '../plan/key-stages.ts';

interface AttemptFilter {
  task?: string | undefined;
  instance?: number | undefined;
}

export const matchesFilter = (attempt: { task: string; instance: number }, { task, instance }: AttemptFilter): boolean =>
  (task === undefined || isOrCalls(attempt.task, task)) && attempt.instance === (instance ?? attempt.instance);
