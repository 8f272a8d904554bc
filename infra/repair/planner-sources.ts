/** What the planner of backfills reads in a worker. The worker may see everything, so these show only what the workflow's author may see. */

import { resolveJob } from '../../activities/fuxi/inputs/resolve-task.ts';
import { jobPrograms } from '../../activities/fuxi/record/observe-program.ts';
import { readProgramFiles } from '../../activities/fuxi/reuse/read-program-files.ts';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import type { SqlPlanner } from '../../services/fuxi/sql-contract.ts';
import type { PartitionedRows } from '../../services/fuxi/tables-contract.ts';
import { type Action, refusalOf } from '../../workflows/rights/decide.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { createJobAt, type Sources } from './sources.ts';

export interface PlannerSources extends Sources {
  /** Adds the tables and files behind a job's views. */
  resolve(job: Job): Promise<Job>;
  link: SqlPlanner['link'];
  readTable(name: string): Promise<PartitionedRows | undefined>;
  /** Why the author may not do this with the job, if so. */
  refusal(action: Action, job: object): string | undefined;
}

export function plannerSources(
  services: FuxiServices,
  clients: Pick<Sources, 'client' | 'shennong' | 'lineage'>,
  author: Author | undefined,
): PlannerSources {
  const tables = new Map<string, PartitionedRows | undefined>();
  return {
    ...clients,
    jobAt: createJobAt(services.sql.link),
    programs: (job) => jobPrograms(services.pangu, job),
    programFiles: (programs) => readProgramFiles(services.pangu, { programs }),
    resolve: (job) => resolveJob(services, job),
    link: services.sql.link,
    async readTable(name) {
      if (!tables.has(name))
        tables.set(name, await services.sqlTables.read(name).then((table) => (table && 'files' in table ? table : undefined)));
      return tables.get(name);
    },
    refusal: (action, job) => author && refusalOf(author, action, { type: JOB_WORKFLOW_TYPE, taskQueue: '', args: [job] }),
  };
}
