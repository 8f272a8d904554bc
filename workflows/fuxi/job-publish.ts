/** Publishes a job's outputs. The files of SQL tables are written first, and then one commit makes all directories, objects and tables visible. */

import { ActivityFailure, ApplicationFailure, CancellationScope, patched, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { KEEPS_ROWS_MEMO } from '../../services/fuxi/backfill-contract.ts';
import { describeDestination } from '../../services/fuxi/core/job-master/describe-job.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import { needsCurrentWorker } from '../../services/fuxi/core/plan/task-settings.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import { lineageOf } from './job-lineage.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun } from './job-run.ts';
import { hasPatch } from './patches.ts';
import { tableOf } from './run-task.ts';
import { runStep } from './short-steps.ts';

/** Publishing writes a table's files again if the table has changed meanwhile, so it can take as long as loading. */
const { findEmptied, loadTaskTable, publishOutputs } = proxyActivities<Activities>({
  ...JOB_ACTIVITY_OPTIONS,
  startToCloseTimeout: '1 day',
});

type ComparedLoads = Awaited<ReturnType<Activities['compareLoads']>>;

export async function publish(run: JobRun): Promise<void> {
  const compared = await compareLoads(run);
  await assertRowsAreKept(run, compared);
  try {
    await loadAndCommit(run, compared);
  } catch (error) {
    if (!(error instanceof ActivityFailure && error.cause instanceof ApplicationFailure && error.cause.type === 'OutputChanged'))
      throw error;
    // An output that needed no write has changed since the comparison, so load all tables after all.
    await loadAndCommit(
      run,
      compared.map(({ unchanged: _, ...load }) => load),
    );
  }
}

/** Marks a load as `unchanged` if its SQL table already has the task's rows. */
async function compareLoads(run: JobRun): Promise<ComparedLoads> {
  const loads = run.state.loads();
  if (loads.length === 0 || !hasPatch('compares-loads')) return loads.map(({ task }) => ({ task }));
  const request = {
    runId: workflowInfo().runId,
    loads: loads.map(({ task, destination }) => ({ table: tableOf(run, task), destination })),
  };
  const summary = 'find the tables that have their rows already';
  return runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.compareLoads.executeWithOptions({ summary }, [request]), {
    stepQueue: run.stepQueue,
  });
}

/** A repair can't always tell deleted input from corrected input in advance. The result tells. */
async function assertRowsAreKept(run: JobRun, compared: ComparedLoads): Promise<void> {
  const { runId, memo } = workflowInfo();
  const change = memo?.[KEEPS_ROWS_MEMO];
  if (change === undefined || !patched('repair-keeps-rows')) return;
  const { tasks } = run.state.progress();
  const directories = run.state
    .publications()
    .map((output) => ({ ...output, rows: tasks[output.task]!.recordsOut }))
    .filter(({ directory, rows }) => rows <= 1 && !isStepTable(directory));
  const loads = run.state
    .loads()
    .flatMap(({ task, destination }, i) => (compared[i]!.unchanged ? [] : { table: tableOf(run, task), destination }));
  const emptied = await findEmptied.executeWithOptions({ summary: 'see whether the repair would empty an output' }, [
    { runId, directories, loads },
  ]);
  if (emptied)
    throw ApplicationFailure.nonRetryable(
      `${change}, and the repair would leave ${emptied} with no rows or only zeros, so nothing is published. If that result is right, backfill this date without --only`,
      'InputNotFound',
    );
}

async function loadAndCommit(run: JobRun, compared: ComparedLoads): Promise<void> {
  const { runId } = workflowInfo();
  const [publications, loads] = [run.state.publications(), run.state.loads()];
  const tables: LoadedTable[] = [];
  for (const { task, destination } of loads.filter((_, i) => !compared[i]!.unchanged)) {
    const summary = `write the rows of ${task} for the table ${describeDestination(destination)}`;
    tables.push(
      await loadTaskTable.executeWithOptions({ summary }, [{ runId, table: tableOf(run, task), destination, owner: run.job.user }]),
    );
  }
  const summary = `publish ${[...publications.map(({ directory }) => directory), ...loads.map(({ destination }) => destination.table)].join(', ')}`;
  const lineage = { ...lineageOf(run), loads: compared };
  const request = { runId, publications, lineage, ...(tables.length > 0 ? { tables } : {}) };
  // Publishing can't be cancelled, because the output may already be visible.
  if (needsCurrentWorker(run.parsedJob) || publications.some(({ reused }) => reused))
    return CancellationScope.nonCancellable(() => publishOutputs.executeWithOptions({ summary }, [request]));
  // New runs never use a local activity: if the job is cancelled meanwhile, Temporal may drop the result, and a published job would end as cancelled.
  // Runs with `omitsPublishingPhase` are newer than this patch, so they need no marker for it.
  const isLocal = run.usesLocalActivities && !run.omitsPublishingPhase && !patched('publishing-is-recorded');
  await CancellationScope.nonCancellable(() =>
    runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.publishJob.executeWithOptions({ summary }, [request]), { isLocal }),
  );
}
