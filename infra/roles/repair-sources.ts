/** What the planner of backfills reads in a worker. The worker may see everything, so these show only what the workflow's author may see. */

import type { Client } from '@temporalio/client';
import { withLastRunData } from '../../activities/fuxi/inputs/last-run-data.ts';
import { resolveJob } from '../../activities/fuxi/inputs/resolve-task.ts';
import { jobPrograms } from '../../activities/fuxi/record/observe-program.ts';
import { createJobAt } from '../../activities/fuxi/repair/job-at.ts';
import type { PlannerSources } from '../../activities/fuxi/repair/sources.ts';
import { readProgramFiles } from '../../activities/fuxi/reuse/read-program-files.ts';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import type { PartitionedRows } from '../../services/fuxi/tables-contract.ts';
import { type Action, refusalOf } from '../../workflows/rights/decide.ts';
import type { Shennong } from '../connect/shennong.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { schedulesOf } from '../temporal/schedule-port.ts';
import { parseQueries } from './sql-parser.ts';

/** The planner of repositories asks Temporal and Shennong for more. */
export interface WorkerSources extends PlannerSources {
  client: Client;
  shennong: Shennong;
  refusal(action: Action, job: object): string | undefined;
}

export function plannerSources(
  services: FuxiServices,
  clients: Pick<WorkerSources, 'client' | 'shennong' | 'lineage'>,
  author: Author | undefined,
): WorkerSources {
  const tables = new Map<string, PartitionedRows | undefined>();
  return {
    ...clients,
    schedules: schedulesOf(clients.client),
    parseQueries,
    jobAt: createJobAt(services.sql.link),
    programs: (job) => jobPrograms(services.pangu, job),
    programFiles: (programs) => readProgramFiles(services.pangu, { programs }),
    resolve: async (job) => withLastRunData(services, await resolveJob(services, job)),
    link: services.sql.link,
    async readTable(name) {
      if (!tables.has(name))
        tables.set(name, await services.sqlTables.read(name).then((table) => (table && 'files' in table ? table : undefined)));
      return tables.get(name);
    },
    refusal: (action, job) => author && refusalOf(author, action, { type: JOB_WORKFLOW_TYPE, taskQueue: '', args: [job] }),
  };
}
