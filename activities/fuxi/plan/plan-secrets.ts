import { hasCode } from '../../../services/base/errors.ts';
import { usesConnection } from '../../../services/fuxi/contract.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { unknownSecrets } from '../../../services/secrets/core/read-errors.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

/** Part of planning a job: checks that a task's secrets exist, and makes the credentials of its `bind`. Failures: SecretNotFound. */
export async function planSecrets(
  { secrets }: FuxiServices,
  { quotaGroup: group, trial }: Job,
  task: Task,
): Promise<Pick<PlannedTask, 'bound'>> {
  if (trial && task.when) return {};
  try {
    const missing = task.secrets && !usesConnection(task.program) ? await secrets.missing(group, Object.values(task.secrets)) : [];
    if (missing.length > 0) throw unknownSecrets(group, missing);
    return task.bind ? { bound: await secrets.bind(group, trial ? { ...task.bind, isReadOnly: true } : task.bind) } : {};
  } catch (error) {
    throw asSecretFailure(error, `task ${task.name}`);
  }
}

/** Other errors, such as an unreachable store, are returned unchanged, so Temporal retries. */
const asSecretFailure = (error: unknown, who: string): unknown =>
  hasCode(error, 'UnknownSecret', 'UnreadableSecret', 'UnknownResource', 'CannotBind')
    ? refuse('SecretNotFound', `${who}: ${error.reason}`, { cause: error })
    : error;
