/** The steps of a purge. */
import { basename } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { and, eq, sql } from 'drizzle-orm';
import { removeTrial } from '../../activities/fuxi/trials/stored-trial.ts';
import type { OdpsServices } from '../../activities/odps/services.ts';
import type { Database } from '../../services/base/database.ts';
import { type Queryable, rows } from '../../services/base/database.ts';
import { dataFileOf } from '../../services/base/deletion-vectors.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { JOBS_DIRECTORY } from '../../services/fuxi/contract.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { FAILED_JOBS_DIRECTORY, keptDirectoryOf } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import { readOpenRuns } from '../../services/lineage/runs.ts';
import { runs, steps } from '../../services/lineage/tables.ts';
import { type NuwaClient, SERVICES_PATH } from '../../services/nuwa/contract.ts';
import { filesWithHiddenValues } from '../../services/odps/compaction/hidden-values.ts';
import { ODPS_SERVICE, odpsService } from '../../services/odps/contract.ts';
import type { PurgePlan, Purger, PurgeStep } from '../../services/odps/purge-contract.ts';
import { readTables } from '../../services/odps/store/read-tables.ts';
import { oldestSessionBefore } from '../../services/odps/store/readers.ts';
import { purgeOrphans, purgePastFiles } from '../../services/odps/store/release-files.ts';
import { entriesOf } from '../../services/pangu/client.ts';
import { watchDeletions } from '../../services/pangu/master/chunks/watch-deletions.ts';
import { type KeptServices, releaseUndoEntry } from './items.ts';
import { removeForGood } from './outputs.ts';
import { isRunOf, planPurge, trialsOf, undoEntriesOf } from './plan-purge.ts';
import { readJobUses } from './purge-scope.ts';

interface Services extends KeptServices, Pick<OdpsServices, 'odps'> {
  db: Database;
  cluster: string;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
}

type Step = (services: Services, plan: PurgePlan, signal: AbortSignal) => Promise<void>;

const WAIT_MS_MAX = 180_000;
const POLL_MS = 1_000;
const REWRITE_MS_MAX = 1_800_000;
const REWRITES_IN_CALL_MAX = 1_000;

/** Polls until `obstacle` finds none. Failure: PurgeIncomplete. */
async function waitWhile(signal: AbortSignal, obstacle: () => Promise<string | false>): Promise<void> {
  const deadlineMs = Date.now() + WAIT_MS_MAX;
  for (let found = await obstacle(); found; found = await obstacle()) {
    if (Date.now() > deadlineMs) throw ApplicationFailure.nonRetryable(`${found}. Purge again afterwards`, 'PurgeIncomplete');
    await delay(POLL_MS, undefined, { signal });
  }
}

const databaseTime = async (db: Queryable): Promise<string> => (await rows<{ now: string }>(db, sql`select now()::text`))[0]!.now;
const namesOf = ({ tables }: PurgePlan): string[] => tables.map(({ name }) => name);

async function runningJob({ db, isRunning }: Services, plan: PurgePlan, before: string): Promise<string | false> {
  await readOpenRuns(db, isRunning);
  const [run] = await db
    .select()
    .from(runs)
    .where(sql`is_open and started_at < ${before}::timestamptz and ${isRunOf(plan)}`);
  return run !== undefined && `the job ${run.workflowId} must end first`;
}

/** They may have read the rows before these were deleted, and keep or publish them later. */
const awaitEarlier: Step = async (services, plan, signal) => {
  const time = await databaseTime(services.db);
  await waitWhile(signal, () => runningJob(services, plan, time));
  await waitWhile(signal, async () => {
    const since = await oldestSessionBefore(services.db, time);
    return since !== undefined && `the SQL statement or transaction that began at about ${since} UTC must end first, whatever it has read`;
  });
};

const removeOutputs: Step = async (services, plan, signal) => {
  const { db, pangu } = services;
  for (const runId of await trialsOf(services, plan)) await removeTrial(services, runId);
  const ended = await db
    .select({ runId: runs.runId, keptDirectory: runs.keptDirectory })
    .from(runs)
    .where(sql`not is_open and ${isRunOf(plan)}`);
  const ids = new Set(ended.map(({ runId }) => runId));
  const ofRuns = [...(await entriesOf(pangu, FAILED_JOBS_DIRECTORY)), ...(await entriesOf(pangu, JOBS_DIRECTORY))];
  const jobs = (await readJobUses(db)).filter((each) =>
    plan.jobs.some(({ job, quotaGroup }) => job === each.job && quotaGroup === each.quotaGroup),
  );
  // A running pipeline needs the tables of its steps.
  const pipelines = {
    ...plan,
    jobs: jobs.filter(({ writes }) => writes.some(isStepTable)).map(({ job, quotaGroup }) => ({ job, quotaGroup })),
  };
  await waitWhile(signal, () => runningJob(services, pipelines, 'infinity'));
  for (const path of new Set([
    ...ofRuns.map((entry) => entry.path).filter((each) => ids.has(basename(each))),
    ...ended.map(({ keptDirectory }) => keptDirectory),
    ...jobs.flatMap(({ job: name, quotaGroup, writes }) => [keptDirectoryOf({ name, quotaGroup }), ...writes.filter(isStepTable)]),
  ]))
    await removeForGood(pangu, path);
  await db
    .update(runs)
    .set({ examples: {} })
    .where(sql`examples <> '{}' and ${isRunOf(plan)}`);
  // A pipeline can put values that it has read into its later steps.
  for (const { job, quotaGroup } of plan.jobs)
    await db
      .update(steps)
      .set({ packedPlan: null })
      .where(and(eq(steps.job, job), eq(steps.quotaGroup, quotaGroup)));
};

/** Rows that are deleted meanwhile don't count, or a busy table would never be done. */
const rewriteFiles: Step = async ({ db, pangu, odps }, plan, signal) => {
  for (const table of namesOf(plan)) {
    const hiding = new Set((await filesWithHiddenValues(db, pangu, table)).map(({ path }) => dataFileOf(path)));
    await waitWhile(signal, async () => {
      for (;;) {
        const current = (await readTables(db, [table])).flatMap(({ files }) => files.map(({ path }) => dataFileOf(path)));
        const rewrite = current.filter((path) => hiding.has(path)).slice(0, REWRITES_IN_CALL_MAX);
        if (rewrite.length === 0) return false;
        const { files } = await odps.compact({ table, rewrite }, { timeoutMs: REWRITE_MS_MAX, signal });
        if (files === 0) return `the transactions, jobs and trials that change ${table} must pause`;
      }
    });
  }
};

const removeVersions: Step = async ({ db, pangu, isRunning }, plan, signal) => {
  const time = await databaseTime(db);
  for (const { runId } of await undoEntriesOf(db, plan)) await releaseUndoEntry(db, runId);
  await waitWhile(signal, async () => {
    await readOpenRuns(db, isRunning);
    return (
      !(await purgePastFiles(db, pangu, namesOf(plan), time)) &&
      'the jobs, statements and transactions that may read a past version must end first'
    );
  });
  await purgeOrphans(db, pangu, namesOf(plan));
};

const clearDisks: Step = async ({ db, nuwa, kuafu, cluster }, _, signal) => {
  const servers = await nuwa.list(`${SERVICES_PATH}/${ODPS_SERVICE}`).catch(ignoreCodes('NoNode'));
  for (const { path } of servers?.children ?? [])
    await kuafu.service(odpsService, `nuwa://${cluster}/${ODPS_SERVICE}/${basename(path)}`).clearCaches({});
  const nodesLeft = watchDeletions(db, await databaseTime(db));
  await waitWhile(signal, async () => {
    const nodes = await nodesLeft();
    return (
      nodes?.length !== 0 &&
      `${nodes ? briefly(nodes) : 'Pangu'} must still delete chunks, which waits for running backups and for nodes that are down`
    );
  });
};

const STEPS: Record<PurgeStep, Step> = {
  await: awaitEarlier,
  outputs: removeOutputs,
  rewrite: rewriteFiles,
  versions: removeVersions,
  disks: clearDisks,
};

export const createPurger = (services: Services): Purger => ({
  plan: (request, rights) => planPurge(services, request, rights),
  run: (step, plan, signal) => STEPS[step](services, plan, signal),
});
