/** A trial stores the requests with which it would publish and end. A promotion carries them out before it plans, and so has no task left to run. */

import { CancellationScope, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { shellWord } from '../../services/base/shell-words.ts';
import type { AttemptReport } from '../../services/fuxi/batch-contract.ts';
import { checksNameOf } from '../../services/fuxi/core/document/checks.ts';
import { publishedOutput } from '../../services/fuxi/core/document/job.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import type { ReportedTable } from '../../services/fuxi/progress-contract.ts';
import { TRIAL_DAYS } from '../../services/fuxi/trials-contract.ts';
import { jobActivities, PLAN_OPTIONS, PUBLISH_OPTIONS } from './job-activities.ts';
import { cursorsOf } from './job-cursors.ts';
import { finishedTasks } from './job-end.ts';
import { directoriesToKeep } from './job-kept.ts';
import { lineageOf } from './job-lineage.ts';

const planning = jobActivities(PLAN_OPTIONS);
const publishing = jobActivities(PUBLISH_OPTIONS);

export async function hold(run: PlannedRun, publish: Parameters<Activities['holdTrial']>[0]['publish']): Promise<void> {
  const { runId, workflowId } = workflowInfo();
  const { tasks } = run.linkedJob;
  const rows = Object.values(tasks).map((task) => [
    task.name,
    {
      key: task.load?.key ?? tasks[checksNameOf(task.name)]?.checks?.unique,
      format: publishedOutput(task)?.format,
      ...keysOf(run.state.reportOf(task.name)),
    },
  ]);
  const notes = cursorsOf(run)
    .filter(({ task }) => run.state.reportOf(task).isIncremental)
    .map(({ task }) => `${task} has read only what is new since its cursor`);
  const cleanup = { ...finishedTasks(run), ...directoriesToKeep(run), shared: run.sharedFiles };
  await publishing.holdTrial.executeWithOptions({ summary: 'keep the outputs for a promotion' }, [
    { publish, cleanup, notes, index: run.indexRequest, rows: Object.fromEntries(rows) },
  ]);
  const table = run.state.loads()[0]?.destination.table ?? run.state.schemaTables.results()[0]?.table;
  run.state.endNotes.push(
    ...notes,
    `a trial publishes nothing. Within ${TRIAL_DAYS} days, see the changes with "feitian job diff ${shellWord(workflowId)}", and publish them with "feitian job promote ${shellWord(workflowId)}"`,
    ...(table ? [`to query a table of the trial: from ${table} at (version => '${runId}')`] : []),
  );
}

function keysOf({ mirrored, built }: AttemptReport): { keys: Record<string, string[] | undefined> } | undefined {
  const tables: ReportedTable[] | undefined = mirrored ?? built;
  return tables && { keys: Object.fromEntries(tables.map(({ table, key }) => [table, key])) };
}

export async function promote(run: JobRun, trialRunId: string): Promise<void> {
  const admitted = await planning.admitPromotion.executeWithOptions(
    { summary: 'see whether the inputs and targets of the trial are unchanged' },
    [run.signed],
  );
  if (!admitted) return;
  await CancellationScope.nonCancellable(async () => {
    await publishing.publishTrial.executeWithOptions({ summary: 'publish the outputs of the trial' }, [
      { trialRunId, run: lineageOf(run).run },
    ]);
    run.state.markPublished(Date.now());
    await publishing.endTrial.executeWithOptions({ summary: 'take over the finished tasks of the trial' }, [admitted]);
  });
  run.state.startNotes = [`it has published the outputs of the trial with the run id ${trialRunId}`];
}
