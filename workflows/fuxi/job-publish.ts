/** Publishes a job's outputs. The files of SQL tables are written first, and then one commit makes all directories, objects and tables visible. */
import { CancellationScope, patched, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { describeDestination } from '../../services/fuxi/core/describe-job.ts';
import { needsCurrentWorker } from '../../services/fuxi/core/task-settings.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun } from './job-run.ts';
import { tableOf } from './run-task.ts';
import { runStep } from './short-steps.ts';

/** Publishing writes a table's files again if the table has changed meanwhile, so it can take as long as loading. */
const { loadTaskTable, publishOutputs } = proxyActivities<Activities>({ ...JOB_ACTIVITY_OPTIONS, startToCloseTimeout: '1 day' });

export async function publish(run: JobRun): Promise<void> {
  const { runId } = workflowInfo();
  const [publications, loads] = [run.state.publications(), run.state.loads()];
  const tables: LoadedTable[] = [];
  for (const { task, destination } of loads) {
    const summary = `write the rows of ${task} for the table ${describeDestination(destination)}`;
    tables.push(
      await loadTaskTable.executeWithOptions({ summary }, [{ runId, table: tableOf(run, task), destination, owner: run.job.user }]),
    );
  }
  const summary = `publish ${[...publications.map(({ directory }) => directory), ...tables.map(({ table }) => table)].join(', ')}`;
  const request = { runId, publications, ...(tables.length > 0 ? { tables } : {}) };
  // Publishing can't be cancelled, because the output may already be visible.
  if (needsCurrentWorker(run.parsedJob) || publications.some(({ reused }) => reused))
    return CancellationScope.nonCancellable(() => publishOutputs.executeWithOptions({ summary }, [request]));
  // New runs never use a local activity: if the job is cancelled meanwhile, Temporal may drop the result, and a published job would end as cancelled.
  const isShort = run.shortSteps && !run.reportsLess && !patched('publishing-is-recorded');
  await CancellationScope.nonCancellable(() =>
    runStep(isShort, JOB_ACTIVITY_OPTIONS, (steps) => steps.publishJob.executeWithOptions({ summary }, [request])),
  );
}
