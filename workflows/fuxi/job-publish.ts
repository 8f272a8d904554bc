/** Publishes a job's outputs. The files of SQL tables are written first, and then one commit makes all directories, objects and tables visible. */

import { ActivityFailure, ApplicationFailure, CancellationScope, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { KEEPS_ROWS_MEMO } from '../../services/fuxi/backfill-contract.ts';
import { hasConnectionFields } from '../../services/fuxi/core/document/task-connections.ts';
import { describeDestination } from '../../services/fuxi/core/job-master/describe-job.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import { needsCurrentWorker } from '../../services/fuxi/core/plan/task-settings.ts';
import { withMovedTable } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { rowCountWarnings } from '../../services/fuxi/core/reuse/row-counts.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import { undoableMsOf } from '../../services/fuxi/trials-contract.ts';
import { cursorsOf } from './job-connections.ts';
import { indexOutputs, outputsToIndex, recordIndexed } from './job-kept.ts';
import { lineageOf } from './job-lineage.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun, preparesTables, tableOf } from './job-run.ts';
import { hold } from './job-trial.ts';
import { compareLoads, publishesLocally, publishLocally } from './old-histories.ts';
import { runMerge, runWriter, writerOf } from './table-writer.ts';
import type { TaskMasters } from './task-masters.ts';
import { has } from './version.ts';

/** Publishing writes a table's files again if the table has changed meanwhile, so it can take as long as loading. */
const { findEmptied, loadTaskTable, prepareCorrection, prepareTable, publishChanges, publishOutputs, publishTrees } =
  proxyActivities<Activities>({
    ...JOB_ACTIVITY_OPTIONS,
    startToCloseTimeout: '1 day',
  });
const { findOutputWarnings, publishJob } = proxyActivities<Activities>(JOB_ACTIVITY_OPTIONS);

/** One of the concurrent merges into a table wins in each round. */
const MERGE_ROUNDS_MAX = 30;

type ComparedLoads = Awaited<ReturnType<Activities['compareLoads']>>;

export async function publish(run: JobRun, masters: TaskMasters): Promise<void> {
  // A small job publishes within milliseconds, so skip the search attribute update, which costs Temporal one more write.
  run.enter('publishing', { updatesSearchAttribute: !(has('fewer-reports') && run.hasInlineTaskMasters) });
  const doubtful = doubtfulOutputs(run);
  if (doubtful.length > 0 && has('output-warnings')) {
    const request = { runId: workflowInfo().runId, outputs: doubtful };
    run.state.addNotes(await findOutputWarnings.executeWithOptions({ summary: 'look for empty or stale outputs' }, [request]));
  }
  if (hasConnectionFields(run.parsedJob) || run.job.trial) await mergeAndCommit(run, masters);
  else if (preparesTables(run)) await checkAndCommit(run, masters, ...(await prepareTables(run, masters)));
  else if (!run.planned!.finished?.isPublished) {
    await indexOutputs(run);
    // Only a run of an earlier version has loads here.
    if (run.state.loads().length > 0) await checkAndCommit(run, masters, await compareLoads(run));
    else if (run.state.publications().length > 0) await checkAndCommit(run, masters, []);
  }
  if (!run.job.trial) run.state.markPublished(Date.now());
}

/** A table without rows is a usual result. No files, or no text from a command, more often mean that the program has written elsewhere. */
function doubtfulOutputs(run: JobRun): Parameters<Activities['findOutputWarnings']>[0]['outputs'] {
  if (run.planned!.finished?.isPublished) return [];
  const { tasks } = run.state.progress();
  return run.state.publications().flatMap((output) => {
    const [{ program, fixedPaths }, { recordsOut, bytesOut }] = [run.job.tasks[output.task]!, tasks[output.task]!];
    const isEmpty = output.isTree ? recordsOut === 0 : 'command' in program && !program.stdout && bytesOut === 0;
    return (isEmpty ? output.overwrite : fixedPaths?.output) ? { ...output, isEmpty, at: fixedPaths?.output } : [];
  });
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
    if (index && loaded?.movesTo) index = withMovedTable(index, load.table, loaded.movesTo);
    if (prepared.indexed) recordIndexed(run, index!, prepared.indexed);
    if (loaded) tables.push(loaded.writing ? await runWriter(run, masters, load.table.task, loaded) : loaded);
    if (loaded && load.destination.key) tables.push(await runMerge(run, masters, load.table.task, tables.pop()!));
    compared.push(prepared.compared);
    run.state.addNotes(prepared);
  }
  return [compared, tables];
}

const loadsOf = (run: JobRun): (Parameters<Activities['loadTaskTable']>[0] & { summary: string })[] =>
  run.state.loads().map(({ task, destination }) => ({
    summary: `write the rows of ${task} for the table ${describeDestination(destination)}`,
    runId: workflowInfo().runId,
    table: tableOf(run, task),
    destination,
    owner: run.job.user,
    ...(has('job-version-7') && { writer: writerOf(run, task) }),
  }));

const isOutputChanged = (error: unknown): boolean =>
  error instanceof ActivityFailure && error.cause instanceof ApplicationFailure && error.cause.type === 'OutputChanged';

/** A merge is for one version of its table. If that has changed, only the loads are repeated, and not the job's tasks. */
async function mergeAndCommit(run: JobRun, masters: TaskMasters): Promise<void> {
  const { tasks } = run.state.progress();
  run.state.addNotes(rowCountWarnings(run.linkedJob, (name) => tasks[name]?.recordsOut ?? 0));
  run.publication = run.planned!.finished?.publication;
  for (let round = 1; !run.publication; round++) {
    const [compared, tables] = await prepareTables(run, masters);
    await indexOutputs(run);
    await assertRowsAreKept(run, compared);
    // A run that begins after this commit gets a later time, however late the commit's answer is.
    const publication = { runId: workflowInfo().runId, atMs: Date.now() };
    try {
      await commit(run, compared, tables);
      run.publication = publication;
    } catch (error) {
      if (!isOutputChanged(error) || round === MERGE_ROUNDS_MAX) throw error;
    }
  }
}

async function checkAndCommit(run: JobRun, masters: TaskMasters, compared: ComparedLoads, tables?: LoadedTable[]): Promise<void> {
  await assertRowsAreKept(run, compared);
  try {
    await commit(run, compared, tables ?? (await loadTables(run, masters, compared)));
  } catch (error) {
    if (!isOutputChanged(error)) throw error;
    // An output that needed no write has changed since the comparison, so load all tables after all.
    const all = compared.map(({ unchanged: _, ...load }) => load);
    await commit(run, all, await loadTables(run, masters, all));
  }
}

/** A repair can't always tell deleted input from corrected input in advance. The result tells. */
async function assertRowsAreKept(run: JobRun, compared: ComparedLoads): Promise<void> {
  const { runId, memo } = workflowInfo();
  const change = memo?.[KEEPS_ROWS_MEMO];
  if (change === undefined || !has('repair-keeps-rows')) return;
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

async function loadTables(run: JobRun, masters: TaskMasters, compared: ComparedLoads): Promise<LoadedTable[]> {
  const tables: LoadedTable[] = [];
  for (const { summary, ...load } of loadsOf(run).filter((_, i) => !compared[i]!.unchanged)) {
    const loaded = await loadTaskTable.executeWithOptions({ summary }, [load]);
    tables.push(loaded.writing ? await runWriter(run, masters, load.table.task, loaded) : loaded);
  }
  return tables;
}

/** This is an activity of its own that can't be cancelled, because the output may already be visible. */
function commit(run: JobRun, compared: ComparedLoads, tables: LoadedTable[]): Promise<void> {
  const [publications, loads] = [run.state.publications(), run.state.loads()];
  const summary = `publish ${[...publications.map(({ directory }) => directory), ...loads.map(({ destination }) => destination.table)].join(', ')}`;
  const [cursors, forMs] = [cursorsOf(run), undoableMsOf(run.job)];
  const lineage = {
    ...lineageOf(run),
    loads: compared,
    ...(forMs > 0 && { undoable: { forMs, cursors: cursors.map(({ name }) => name) } }),
  };
  const request = { runId: workflowInfo().runId, publications, lineage, ...(tables.length > 0 ? { tables } : {}) };
  return CancellationScope.nonCancellable(() => {
    if (run.job.trial) return hold(run, { ...request, cursors });
    if (hasConnectionFields(run.parsedJob)) return publishChanges.executeWithOptions({ summary }, [{ ...request, cursors }]);
    if (publications.some(({ isTree }) => isTree)) return publishTrees.executeWithOptions({ summary }, [request]);
    if (needsCurrentWorker(run.parsedJob) || publications.some(({ reused }) => reused))
      return publishOutputs.executeWithOptions({ summary }, [request]);
    return publishesLocally() ? publishLocally(request) : publishJob.executeWithOptions({ summary }, [request]);
  });
}
