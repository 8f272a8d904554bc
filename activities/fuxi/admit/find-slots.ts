/** Part of admitting a job: checks that its connections exist and have the right kinds. */

import { callIntervalMsOf, connectionReference } from '../../../services/connections/contract.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import type { QueryLinks } from '../../../services/fuxi/core/document/link-tables.ts';
import { connectionsOf } from '../../../services/fuxi/core/document/task-connections.ts';
import { runsUserCode } from '../../../services/fuxi/core/document/task-options.ts';
import { unknownSecrets } from '../../../services/secrets/core/read-errors.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

type Limits = Pick<QueryLinks, 'slots' | 'callIntervalsMs'>;

/** @returns the slots and rates of each task that uses a connection. Failures: SecretNotFound, InvalidJob. */
export async function findSlots({ secrets }: Pick<FuxiServices, 'secrets'>, { tasks, quotaGroup }: Job): Promise<Map<string, Limits>> {
  const uses = Object.values(tasks).flatMap((task) => connectionsOf(task).map((use) => ({ task: task.name, ...use })));
  const connections = uses.length > 0 ? await secrets.connections(quotaGroup) : [];
  const found = new Map<string, Limits>();
  for (const { task, name, as } of uses) {
    const connection = connections.find((each) => each.name === name);
    if (!connection)
      throw refuse(
        'SecretNotFound',
        `task ${task}: ${unknownSecrets(quotaGroup, [connectionReference(name)]).reason}${as ? '' : ' --slots 4'}`,
      );
    const { kind, group, slots, rate } = connection;
    if (as && (!kind || (kind === 's3') !== (as === 'bucket')))
      throw refuse(
        'InvalidJob',
        `task ${task}: the connection ${name} ${!kind ? 'has no URL' : kind === 's3' ? 'is to a bucket; give it a "path"' : 'is to a database; give it a "table"'}`,
      );
    const [limits = {}, key] = [found.get(task), `${group}/${name}`];
    limits.slots = { ...limits.slots, ...(slots && { [key]: slots }) };
    if (!as && runsUserCode(tasks[task]!.program))
      limits.callIntervalsMs = { ...limits.callIntervalsMs, ...(rate && { [key]: callIntervalMsOf(rate)! }) };
    found.set(task, limits);
  }
  return found;
}
