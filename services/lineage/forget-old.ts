import { and, lt, ne, type SQL, sql } from 'drizzle-orm';
import { type Database, retryConflicts } from '../base/database.ts';
import { isStepTable } from '../fuxi/inputs-contract.ts';
import { findReaders } from './ops/readers-of.ts';
import { isAnyOf, readRecords } from './read-records.ts';
import { withSnapshot } from './snapshot.ts';
import type { Storage } from './storage-contract.ts';
import { commits, journal, records, runs, stepReads, steps } from './tables.ts';

/** Records are kept as long as Shennong keeps runs, so that a job's calendar shows a deleted output as stale. */
const KEEP_DAYS = 400;
/** Longer than a job runs. */
const COMMITS_KEEP_DAYS = 30;
/** Longer than a job runs and then keeps anything. */
const RUNS_KEEP_DAYS = 60;
/** A repair needs the plans of a pipeline's latest successful run, which may be followed by many failed ones. */
const PLANNED_RUNS_KEPT = 200;
/** Each round checks a random sample, because old records of intact outputs stay forever. */
const CHECKED_MAX = 2_000;

const daysAgo = (days: number): SQL => sql`now() - make_interval(days => ${days})`;

/** Deletes old records whose outputs were removed or replaced, old reads and commits, and file lists that no record has. */
export async function forgetOld(db: Database, storage: Storage): Promise<void> {
  const isOld = lt(records.publishedAt, daysAgo(KEEP_DAYS));
  const isSampled = sql`${records.id} in (select id from ${records} where ${isOld} order by random() limit ${CHECKED_MAX})`;
  const outdated: string[] = [];
  await withSnapshot(db, storage, async (snapshot) => {
    for (const { id, output, version } of await readRecords(snapshot.db, isSampled)) {
      if ((await snapshot.outputVersion(output)) === version) continue;
      const isNeeded = isStepTable(output.location) && (await findReaders(snapshot, [output]))[0]!.length > 0;
      if (!isNeeded) outdated.push(id);
    }
  });
  await db.delete(records).where(and(isOld, isAnyOf(records.id, outdated)));
  await db.delete(commits).where(lt(commits.committedAt, daysAgo(COMMITS_KEEP_DAYS)));
  await db.delete(journal).where(and(ne(journal.state, 'kept'), lt(journal.publishedAt, daysAgo(COMMITS_KEEP_DAYS))));
  await db.delete(runs).where(and(sql`not is_open`, lt(runs.startedAt, daysAgo(RUNS_KEEP_DAYS))));
  await db.delete(stepReads).where(lt(stepReads.startedAt, daysAgo(KEEP_DAYS)));
  await db.delete(steps).where(lt(steps.startedAt, daysAgo(KEEP_DAYS)));
  await db.execute(sql`update lineage.steps set packed_plan = null where pipeline_run_id in (
      select pipeline_run_id from (
        select pipeline_run_id, row_number() over (partition by job, quota_group order by max(started_at) desc) as position
        from lineage.steps where packed_plan is not null group by job, quota_group, pipeline_run_id) planned
      where position > ${PLANNED_RUNS_KEPT})`);
  await retryConflicts(() =>
    db.execute(sql`delete from lineage.file_lists l where not exists (select from lineage.inputs where file_list = l.version)
      and not exists (select from (select jsonb_array_elements_text(file_lists) as kept from lineage.journal) lists where kept = l.version)`),
  );
}
