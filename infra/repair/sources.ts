/** The clients and helpers with which `job days` and repairs read the state of a job's periods. */

import type { Client } from '@temporalio/client';
import type { TaskPrograms } from '../../activities/fuxi/record/observe-program.ts';
import type { ProgramFiles } from '../../activities/fuxi/reuse/program-files.ts';
import { describeProblems } from '../../services/base/problems.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { SqlPlanner } from '../../services/fuxi/sql-contract.ts';
import { type LineageReader, lineageClient } from '../../services/lineage/client.ts';
import { type ClusterConnection, usePangu, withClusterConnection } from '../connect/cluster.ts';
import { type Shennong, shennongOf } from '../connect/shennong.ts';
import { UsageError } from '../terminal/action.ts';

export interface Sources {
  client: Client;
  team?: string | undefined;
  shennong: Shennong;
  lineage: LineageReader;
  /** Parses a document for a date, and links its queries. */
  jobAt(document: JsonObject, date: string): Promise<Job>;
  programs(job: Job): Promise<Record<string, TaskPrograms>>;
  programFiles(programs: string | undefined): Promise<ProgramFiles | undefined>;
}

export const withSources = <T>(client: Client, dir: string, use: (sources: Sources) => Promise<T>): Promise<T> =>
  withClusterConnection(dir, (connection) => useSources(client, connection, use));

export async function useSources<T>(client: Client, connection: ClusterConnection, use: (sources: Sources) => Promise<T>): Promise<T> {
  // Imported lazily, since the other verbs of `job` need none of these.
  const { jobPrograms } = await import('../../activities/fuxi/record/observe-program.ts');
  const { readProgramFiles } = await import('../../activities/fuxi/reuse/read-program-files.ts');
  const { openDatabase } = await import('../../services/datasets/duckdb/database.ts');
  const { linkQueries } = await import('../../services/fuxi/sql/link-queries.ts');
  const { nameJobTables } = await import('../../services/odps/stages/name-job-tables.ts');
  let database: Awaited<ReturnType<typeof openDatabase>> | undefined;
  const connect = async () => {
    database ??= await openDatabase({ threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' });
    return { connection: database.connection, close: () => {} };
  };
  return usePangu(connection, (pangu) =>
    use({
      client,
      team: connection.team,
      shennong: shennongOf(connection),
      lineage: lineageClient(connection.kuafu, connection.cluster.name),
      jobAt: createJobAt((job) => linkQueries(job, nameJobTables, connect)),
      programs: (job) => jobPrograms(pangu, job),
      programFiles: (programs) => readProgramFiles(pangu, { programs }),
    }),
  ).finally(() => database?.close());
}

export function createJobAt(link: SqlPlanner['link']): Sources['jobAt'] {
  // Linking takes most of the time of a plan, which asks twice in a row for each period.
  let last: { document: JsonObject; job: Job } | undefined;
  return async (document, date) => {
    if (last?.document === document && last.job.date === date) return last.job;
    const parsed = parseJob({ ...document, date });
    const linked = parsed.ok ? await link(parsed.job) : parsed;
    if (!linked.ok)
      throw new UsageError(`the schedule of ${document.name} has mistakes; apply it again: ${describeProblems(linked.problems)}`);
    last = { document, job: linked.job };
    return linked.job;
  };
}
