/**
 * Every run prepares one publication, and one commit makes all its directories, objects, tables and cursors visible. A trial stores the commit's
 * request instead. A promotion, and the retry of a run that has published, begin with a publication that is committed already.
 */

import { CancellationScope, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { publishedSchemaOf } from '../../services/fuxi/core/kinds/program-facts.ts';
import { undoableMsOf } from '../../services/fuxi/trials-contract.ts';
import type { StagedWrites } from '../../services/fuxi/writes-contract.ts';
import { jobActivities, PUBLISH_OPTIONS } from './job-activities.ts';
import { cursorsOf } from './job-cursors.ts';
import { reportReplacements } from './job-differences.ts';
import { lineageOf } from './job-lineage.ts';
import { hold } from './job-trial.ts';
import { TASK_KINDS } from './kinds/index.ts';

const activities = jobActivities(PUBLISH_OPTIONS);

/** It is an activity of its own that can't be cancelled, because the output may already be visible. */
export async function commit(run: PlannedRun, writes: StagedWrites): Promise<void> {
  const { summary, ...request } = commitRequestOf(run, writes);
  const { publications, lineage, cursors = [] } = request;
  await CancellationScope.nonCancellable(async () => {
    if (run.job.trial) await hold(run, request);
    else if (publications.length + lineage.loads.length + cursors.length > 0)
      await activities.publishJob.executeWithOptions({ summary }, [request]);
  });
  reportReplacements(run);
}

export type CommitRequest = Parameters<Activities['holdTrial']>[0]['publish'] & { summary: string };

function commitRequestOf(run: PlannedRun, { compared, tables }: StagedWrites): CommitRequest {
  const publications = run.state.publications();
  const schemas = Object.values(run.linkedJob.tasks).flatMap(({ program }) => publishedSchemaOf(program) ?? []);
  const loaded = run.state.loads().map(({ destination }) => destination.table);
  const summary = `publish ${briefly([...publications.map(({ directory }) => directory), ...loaded, ...schemas])}`;
  const cursors = cursorsOf(run);
  const forMs = undoableMsOf(run.job);
  const lineage = {
    ...lineageOf(run),
    loads: compared,
    ...lineageOfKinds(run),
    ...(forMs > 0 && { undoable: { forMs, cursors: cursors.map(({ name }) => name) } }),
  };
  const request = { runId: workflowInfo().runId, publications, lineage, ...(tables.length > 0 ? { tables } : {}) };
  return { ...request, summary, ...(cursors.length > 0 && { cursors }) };
}

const lineageOfKinds = (run: PlannedRun): Partial<CommitRequest['lineage']> =>
  Object.assign({}, ...TASK_KINDS.map((kind) => kind.lineage?.(run)));
