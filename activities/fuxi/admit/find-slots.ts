/** Part of admitting a job: checks that its connections exist and have the right kinds. */

import { connectionReference } from '../../../services/connections/contract.ts';
import type { Resources } from '../../../services/fuxi/contract.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { connectionsOf } from '../../../services/fuxi/core/document/task-connections.ts';
import { unknownSecrets } from '../../../services/secrets/core/read-errors.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
/** @returns the slots of each task that uses a connection. Failures: SecretNotFound, InvalidJob. */
export async function findSlots(
  { secrets }: Pick<FuxiServices, 'secrets'>,
  { tasks, quotaGroup }: Job,
): Promise<Map<string, Resources['slots']>> {
  const uses = Object.values(tasks).flatMap((task) => connectionsOf(task).map((use) => ({ task: task.name, ...use })));
  const connections = uses.length > 0 ? await secrets.connections(quotaGroup) : [];
  const found = new Map<string, Resources['slots']>();
  for (const { task, name, as } of uses) {
    const connection = connections.find((each) => each.name === name);
    if (!connection)
      throw refuse(
        'SecretNotFound',
        `task ${task}: ${unknownSecrets(quotaGroup, [connectionReference(name)]).reason}${as ? '' : ' --slots 4'}`,
      );
    const { kind, group, slots } = connection;
    if (as && (!kind || (kind === 's3') !== (as === 'bucket')))
      throw refuse(
        'InvalidJob',
        `task ${task}: the connection ${name} ${!kind ? 'has no URL' : kind === 's3' ? 'is to a bucket; give it a "path"' : 'is to a database; give it a "table"'}`,
      );
    found.set(task, { ...found.get(task), ...(slots && { [`${group}/${name}`]: slots }) });
  }
  return found;
}
