/** A job creates the schema of its models, as a mirror creates its own. */

import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { withNewSchema } from '../../../services/fuxi/core/document/link-tables.ts';
import { schemaOfTable } from '../../../services/fuxi/mirror-contract.ts';
import type { FuxiServices } from '../services.ts';

/** Marks the loads into the models' schema while it is missing. Only then do they need the right on the whole schema. */
export async function markNewSchema({ sqlTables }: Pick<FuxiServices, 'sqlTables'>, job: Job): Promise<Job> {
  const { modelSchema } = job;
  if (modelSchema === undefined || (await sqlTables.hasSchema(modelSchema))) return job;
  const tasks = Object.values(job.tasks).map((task) => {
    const isInSchema = task.load !== undefined && schemaOfTable(task.load.table) === modelSchema;
    return [task.name, isInSchema ? withNewSchema(task) : task];
  });
  return { ...job, tasks: Object.fromEntries(tasks) };
}
