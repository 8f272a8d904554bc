import { tryOr } from '../../../services/base/errors.ts';
import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { fileSourcesOf, sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { baseDirectoryOf } from '../../../services/fuxi/core/document/submission.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { InputRight } from '../../../services/fuxi/debug-contract.ts';
import { functionResource, jobTableName, tableResources } from '../../../services/odps/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { bindingPermissions, secretPermissions } from '../../../services/secrets/contract.ts';
import type { RequiredPermission } from '../../signed-by.ts';
import { storeIfLarge } from '../plan/store-plan.ts';
import { filePermission, functionsOf } from './check-submitter.ts';

/**
 * The rights on all data that a function's input is made from. `job debug` needs them, because the submitter may have more than the team.
 * @param resolved the job with what its views read
 */
export async function planInputRights(
  pangu: PanguClient,
  runId: string,
  resolved: Job,
  name: string,
): Promise<Pick<PlannedTask, 'inputRights'>> {
  if (resolved.tasks[name]?.program.kind !== 'function') return {};
  const [tasks, { cluster }] = [upstreamOf(resolved.tasks, name), pangu];
  // An invalid path is reported when its task is planned.
  const reads = tryOr(() => tasks.flatMap((task) => readRights(task, cluster)), undefined);
  if (!reads) return {};
  const rights = [...reads, ...tasks.slice(1).flatMap((task) => credentialRights(task, cluster))];
  const distinct = [...new Map(rights.map((right) => [JSON.stringify(right), right])).values()];
  return { inputRights: await storeIfLarge(pangu, `${taskDirectory(runId, name)}/rights`, distinct) };
}

const rightOf = ({ operation, resource }: RequiredPermission): InputRight => ({ operation, resources: [resource] });

const readRights = (task: Task, cluster: string): InputRight[] => [
  ...fileSourcesOf(task).map(({ filePattern }) =>
    rightOf(filePermission({ operation: 'read', path: baseDirectoryOf(filePattern) }, cluster)),
  ),
  ...sqlTablesOf(task).map(([, { sqlTable }]) => ({ operation: 'read', resources: [...tableResources(jobTableName(sqlTable), cluster)] })),
  ...functionsOf(task).map((name) => ({ operation: 'read', resources: [functionResource(name, cluster)] })),
];

const credentialRights = ({ secrets = {}, bind = {} }: Task, cluster: string): InputRight[] =>
  [...secretPermissions(Object.values(secrets), cluster), ...bindingPermissions(bind, cluster)]
    .filter(({ operation }) => operation !== 'write')
    .map(rightOf);
