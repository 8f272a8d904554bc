import { ApplicationFailure, CancellationScope, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../../activities/index.ts';
import { isMerge } from '../../../services/base/output-mode.ts';
import { KEEPS_ROWS_MEMO } from '../../../services/fuxi/backfill-contract.ts';
import { decodeJob } from '../../../services/fuxi/core/document/encoding.ts';
import { hasConnectionFields } from '../../../services/fuxi/core/document/task-connections.ts';
import { withMovedTable } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { rowCountWarnings } from '../../../services/fuxi/core/reuse/row-counts.ts';
import type { LoadedTable } from '../../../services/fuxi/tables-contract.ts';
import { assertRowsAreKept, doubtfulOutputs, warnOfOutputs } from '../check-outputs.ts';
import { indexOutputs, outputsToIndex, recordIndexed } from '../job-kept.ts';
import type { ComparedLoads, TaskLoad } from '../job-loads.ts';
import { describeLoads, taskLoadsOf } from '../job-loads.ts';
import { warnAfterFullRead } from '../job-merges.ts';
import { commitRequestOf, isOutputChanged, ROUNDS_MAX } from '../job-publish.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun, PUBLISH_OPTIONS } from '../job-run.ts';
import { hold } from '../job-trial.ts';
import type { Merger } from '../table-writer.ts';
import { forLooseKey, runMerge, runWriter, whilePublishing } from '../table-writer.ts';
import type { TaskMasters } from '../task-masters.ts';
import { has } from '../version.ts';
import { compareLoads, needsCurrentWorker, preparesTables, publishesLocally, publishLocally } from './old-histories.ts';

const { loadTaskTable, prepareCorrection, prepareTable, publishChanges, publishOutputs, publishTrees } =
  proxyActivities<Activities>(PUBLISH_OPTIONS);
const { beginLooseMerge, beginMerge, publishJob } = proxyActivities<Activities>(JOB_ACTIVITY_OPTIONS);

export async function publish(run: JobRun, masters: TaskMasters): Promise<void> {
  assertIsNoRebuild(run);
  // A small job publishes within milliseconds, so skip the search attribute update, which costs Temporal one more write.
  run.enter('publishing', { updatesSearchAttribute: !(has('fewer-reports') && run.hasInlineTaskMasters) });
  const doubtful = doubtfulOutputs(run);
  if (doubtful.length > 0 && has('output-warnings')) await warnOfOutputs(run, doubtful);
  if (hasConnectionFields(decodeJob(run.signed)) || run.job.trial) await mergeAndCommit(run, masters);
  else if (preparesTables(run)) await checkAndCommit(run, masters, ...(await prepareTables(run, masters)));
  else if (!run.planned!.finished?.isPublished) {
    await indexOutputs(run);
    // Only a run of an earlier version has loads here.
    if (run.state.loads().length > 0) await checkAndCommit(run, masters, await compareLoads(run));
    else if (run.state.publications().length > 0) await checkAndCommit(run, masters, []);
  }
  if (!run.job.trial) run.state.markPublished(Date.now());
}

/** This path can only merge. Failure: InvalidJob. */
function assertIsNoRebuild({ job }: JobRun): void {
  if (!job.rebuild || !has('rebuild-is-refused')) return;
  const message = 'an older worker has begun this job during an upgrade, and it would ignore "rebuild"; submit it again after the upgrade';
  throw ApplicationFailure.nonRetryable(message, 'InvalidJob');
}

/** Writes the files of each SQL table, unless it has these rows already. The first activity also returns the containers, and the last indexes the outputs. */
async function prepareTables(run: JobRun, masters: TaskMasters): Promise<[ComparedLoads, LoadedTable[]]> {
  const [compared, tables]: [ComparedLoads, LoadedTable[]] = [[], []];
  const loads = loadsOf(run);
  let index = outputsToIndex(run);
  for (const [i, { summary, ...load }] of loads.entries()) {
    const request = { load, release: masters.takeRelease(), index: i === loads.length - 1 ? index : undefined };
    const prepared = await (load.destination.supersedes ? prepareCorrection : prepareTable).executeWithOptions({ summary }, [request]);
    if (prepared.isUnreleased) masters.releaseContainers();

    const { loaded } = prepared;
    if (index && loaded?.movesTo) index = withMovedTable(index, load.table, loaded);
    if (prepared.indexed) recordIndexed(run, index!, prepared.indexed);
    if (loaded) tables.push(loaded.writing ? await runWriter(run, whilePublishing(run, masters), load.table.task, loaded) : loaded);
    if (loaded && isMerge(load.destination))
      tables.push(await runMerge(run, whilePublishing(run, masters), load.table.task, tables.pop()!, mergerOf));
    if (loaded) run.state.addNotes(warnAfterFullRead(run, load.table.task, tables.at(-1)!.keptRows));
    compared.push(prepared.compared);
    run.state.addNotes(prepared);
  }
  return [compared, tables];
}

/** A merge is for one version of its table. If that has changed, only the loads are repeated, and not the job's tasks. */
async function mergeAndCommit(run: JobRun, masters: TaskMasters): Promise<void> {
  const { tasks } = run.state.progress();
  run.state.addNotes(rowCountWarnings(run.linkedJob, (name) => tasks[name]?.recordsOut ?? 0));
  run.publication = run.planned!.finished?.publication;
  for (let round = 1; !run.publication; round++) {
    const [compared, tables] = await prepareTables(run, masters);
    await indexOutputs(run);
    await checkRepair(run, compared);
    // A run that begins after this commit gets a later time, however late the commit's answer is.
    const publication = { runId: workflowInfo().runId, atMs: Date.now() };
    try {
      await commit(run, compared, tables);
      run.publication = publication;
    } catch (error) {
      if (!isOutputChanged(error) || round === ROUNDS_MAX) throw error;
    }
  }
}

async function checkAndCommit(run: JobRun, masters: TaskMasters, compared: ComparedLoads, tables?: LoadedTable[]): Promise<void> {
  await checkRepair(run, compared);
  try {
    await commit(run, compared, tables ?? (await loadTables(run, masters, compared)));
  } catch (error) {
    if (!isOutputChanged(error)) throw error;
    // An output that needed no write has changed since the comparison, so load all tables after all.
    const all = compared.map(({ unchanged: _, ...load }) => load);
    await commit(run, all, await loadTables(run, masters, all));
  }
}

async function loadTables(run: JobRun, masters: TaskMasters, compared: ComparedLoads): Promise<LoadedTable[]> {
  const tables: LoadedTable[] = [];
  for (const { summary, ...load } of loadsOf(run).filter((_, i) => !compared[i]!.unchanged)) {
    const loaded = await loadTaskTable.executeWithOptions({ summary }, [load]);
    tables.push(loaded.writing ? await runWriter(run, whilePublishing(run, masters), load.table.task, loaded) : loaded);
  }
  return tables;
}

/** This is an activity of its own that can't be cancelled, because the output may already be visible. */
function commit(run: JobRun, compared: ComparedLoads, tables: LoadedTable[]): Promise<void> {
  const { summary, cursors, ...request } = commitRequestOf(run, compared, tables);
  const { publications } = request;
  return CancellationScope.nonCancellable(() => {
    if (run.job.trial) return hold(run, { ...request, cursors });
    if (hasConnectionFields(decodeJob(run.signed))) return publishChanges.executeWithOptions({ summary }, [{ ...request, cursors }]);
    if (publications.some(({ isTree }) => isTree)) return publishTrees.executeWithOptions({ summary }, [request]);
    if (needsCurrentWorker(decodeJob(run.signed)) || publications.some(({ reused }) => reused))
      return publishOutputs.executeWithOptions({ summary }, [request]);
    return publishesLocally() ? publishLocally(request) : publishJob.executeWithOptions({ summary }, [request]);
  });
}

const loadsOf = (run: JobRun): (TaskLoad & { summary: string })[] =>
  taskLoadsOf(run).map(({ writer, ...load }) => ({ ...load, summary: describeLoads([load]), ...(has('job-version-7') && { writer }) }));

function checkRepair(run: JobRun, compared: ComparedLoads): Promise<void> {
  const isChecked = workflowInfo().memo?.[KEEPS_ROWS_MEMO] !== undefined && has('repair-keeps-rows');
  return isChecked ? assertRowsAreKept(run, compared) : Promise.resolve();
}

const mergerOf: Merger = (request, summary) =>
  request.looseColumns.length > 0 && has('loose-keys')
    ? beginLooseMerge.executeWithOptions({ summary }, [forLooseKey(request)])
    : beginMerge.executeWithOptions({ summary }, [request]);
