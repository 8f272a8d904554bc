import { checkedBy } from '../../services/fuxi/core/document/checks.ts';
import type { JobProgress } from '../../services/fuxi/progress-contract.ts';

/** Whether the task is one of checks, and they have failed the job. Its instances count as done, because their query has succeeded. */
export function hasFailedChecks({ failedTask, tasks }: JobProgress, name: string): boolean {
  if (name !== failedTask || checkedBy(name) === undefined) return false;
  return tasks[name]?.done === tasks[name]?.instances;
}
