/**
 * Every run prepares one publication, and one commit makes all its directories, objects, tables and cursors visible. A trial stores the commit's
 * request instead. A promotion, and the retry of a run that has published, begin with a publication that is committed already.
 */

import { ActivityFailure, ApplicationFailure, CancellationScope, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { Publication } from '../../services/fuxi/connections-contract.ts';
import { hasConnectionFields } from '../../services/fuxi/core/document/task-connections.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { rowCountWarnings } from '../../services/fuxi/core/reuse/row-counts.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import { undoableMsOf } from '../../services/fuxi/trials-contract.ts';
import { assertResultFits, assertRowsAreKept, doubtfulOutputs, warnOfOutputs } from './check-outputs.ts';
import { jobActivities } from './job-activities.ts';
import { cursorsOf } from './job-cursors.ts';
import { reportReplacements } from './job-differences.ts';
import { lineageOf } from './job-lineage.ts';
import type { ComparedLoads } from './job-loads.ts';
import { prepareLoads } from './job-loads.ts';
import { type JobRun, PUBLISH_OPTIONS } from './job-run.ts';
import { hold } from './job-trial.ts';
import { TASK_KINDS } from './kinds/index.ts';
import type { TaskMasters } from './task-masters.ts';

const activities = jobActivities(PUBLISH_OPTIONS);

/** One of the concurrent writers of a table wins in each round. */
export const ROUNDS_MAX = 30;

export async function publish(run: JobRun, masters: TaskMasters): Promise<void> {
  // A small job publishes within milliseconds, so skip the search attribute update, which costs Temporal one more write.
  run.enter('publishing', { updatesSearchAttribute: !run.hasInlineTaskMasters });
  run.state.addNotes(rowCountWarnings(run.linkedJob, (name) => run.state.taskProgress(name).recordsOut));
  const { finished } = run.planned!;
  run.publication = finished?.isPublished ? finished.publication : await prepareAndCommit(run, masters);
  if (!run.job.trial) run.state.markPublished(Date.now());
  reportReplacements(run);
}

/** A merge, or a load that is left out as unchanged, is for one version of its table. If that has changed, only the loads are repeated. */
async function prepareAndCommit(run: JobRun, masters: TaskMasters): Promise<Publication> {
  assertResultFits(run);
  const doubtful = doubtfulOutputs(run);
  if (doubtful.length > 0) await warnOfOutputs(run, doubtful);
  for (let round = 1; ; round++) {
    const [compared, tables] = await prepareLoads(run, masters);
    await assertRowsAreKept(run, compared);
    // A run that begins after this commit gets a later time, however late the commit's answer is.
    const publication = { runId: workflowInfo().runId, atMs: Date.now() };
    try {
      await CancellationScope.nonCancellable(() => commit(run, commitRequestOf(run, compared, tables)));
      return publication;
    } catch (error) {
      if (!isOutputChanged(error) || round === ROUNDS_MAX) throw error;
      run.hasLostCommit = true;
      run.preparedLoads.clear();
    }
  }
}

/** This is an activity of its own that can't be cancelled, because the output may already be visible. */
async function commit(run: JobRun, { summary, ...request }: CommitRequest): Promise<void> {
  const { publications, lineage, cursors = [] } = request;
  if (run.job.trial) await hold(run, request);
  else if (publications.length + lineage.loads.length + cursors.length > 0)
    await activities.publishJob.executeWithOptions({ summary }, [request]);
}

export type CommitRequest = Parameters<Activities['holdTrial']>[0]['publish'] & { summary: string };

export function commitRequestOf(run: JobRun, compared: ComparedLoads, tables: LoadedTable[]): CommitRequest {
  const [publications, loads] = [run.state.publications(), run.state.loads()];
  const summary = `publish ${briefly([...publications.map(({ directory }) => directory), ...loads.map(({ destination }) => destination.table), ...tables.flatMap(({ table, isMirror }) => (isMirror ? table : []))])}`;
  const [cursors, forMs] = [cursorsOf(run), undoableMsOf(run.job)];
  const lineage = {
    ...lineageOf(run),
    loads: compared,
    ...lineageOfKinds(run),
    ...(forMs > 0 && { undoable: { forMs, cursors: cursors.map(({ name }) => name) } }),
  };
  const request = { runId: workflowInfo().runId, publications, lineage, ...(tables.length > 0 ? { tables } : {}) };
  return { ...request, summary, ...((hasConnectionFields(run.linkedJob) || run.job.trial) && { cursors }) };
}

const lineageOfKinds = (run: JobRun): Partial<CommitRequest['lineage']> =>
  Object.assign({}, ...TASK_KINDS.map((kind) => kind.lineage?.(run)));

export const isOutputChanged = (error: unknown): boolean =>
  error instanceof ActivityFailure && error.cause instanceof ApplicationFailure && error.cause.type === 'OutputChanged';
