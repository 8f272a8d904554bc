/** Finds the jobs and outputs that may have values of a table. It goes by whole jobs, since a job's tasks pass rows to each other. */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../services/base/database.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import { locationsAbove } from '../../services/lineage/core/locations.ts';
import type { PurgedJob } from '../../services/odps/purge-contract.ts';

export interface JobUses extends PurgedJob {
  reads: string[];
  writes: string[];
}

/** What recent runs have used, also failed ones and trials. Records cover the older runs. A renamed table has its present name too. */
export const readJobUses = (db: Queryable): Promise<JobUses[]> =>
  rows(
    db,
    sql`with used as (
        select job, quota_group, false as is_write, jsonb_array_elements_text(reads) as location from lineage.runs
        union select job, quota_group, true, jsonb_array_elements_text(writes) from lineage.runs
        union select job, quota_group, true, location from lineage.records
        union select job, quota_group, false, root from lineage.records join lineage.inputs on record = id
      ), named as (
        table used union select job, quota_group, is_write, t.name from used join odps.former_names n on n.name = location join odps.tables t on t.id = n.table_id
      )
      select job, quota_group as "quotaGroup", coalesce(jsonb_agg(location) filter (where not is_write), '[]') as reads,
        coalesce(jsonb_agg(location) filter (where is_write), '[]') as writes from named group by 1, 2 order by 1, 2`,
  );

/** The jobs that write the table, or read it or anything made from it, and all their outputs. */
export function downstreamOf(table: string, all: readonly JobUses[]): { jobs: JobUses[]; locations: string[] } {
  const [locations, parents] = [new Set([table]), new Set([table])];
  const isAffected = (root: string): boolean => parents.has(root) || locationsAbove(root).some((each) => locations.has(each));
  const jobs = new Set<JobUses>();
  for (let known = -1; known < jobs.size; ) {
    known = jobs.size;
    for (const job of all) {
      if (jobs.has(job) || !(job.writes.includes(table) || job.reads.some(isAffected))) continue;
      jobs.add(job);
      for (const location of job.writes) locations.add(location);
      for (const parent of job.writes.flatMap(locationsAbove)) parents.add(parent);
    }
  }
  return { jobs: [...jobs], locations: [...locations].filter((location) => !isStepTable(location)) };
}
