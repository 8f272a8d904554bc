/** Models of the activities of jobs and undos, over the store in memory. Like the real ones, each can be repeated. */

import assert from 'node:assert/strict';
import { ApplicationFailure } from '@temporalio/common';
import type { Activities } from '../../../activities/index.ts';
import { decodeJob, type EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import { linkTables } from '../../../services/fuxi/core/document/link-tables.ts';
import { ancestorsOf, predecessorsOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { FinishedTasks, PlannedJob, PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import type { LoadedTable } from '../../../services/fuxi/tables-contract.ts';
import type { BegunLoad, PreparedLoad } from '../../../services/fuxi/writes-contract.ts';
import type { TableFile } from '../../../services/odps/core/stored-table.ts';
import type { TableChange } from '../../../services/odps/core/table-change.ts';
import { linesOf } from '../../helpers/month/model.ts';
import type { Agenda } from './agenda.ts';
import type { Model } from './model.ts';
import type { Directory, Programs } from './programs.ts';
import type { Tables } from './tables.ts';
import type { ActivityCall } from './temporal.ts';

type Request<Name extends keyof Activities> = Parameters<Activities[Name]>[0];
type Commit = Request<'publishJob'>;

/** What a run has told the store about itself. */
export interface RunRecord {
  isPlanned?: true;
  isCleaned?: true;
  hasCommitted?: true;
  progress?: JobProgress;
}

const NO_INPUT = { bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
const refuse = (type: string, ...details: unknown[]) => ApplicationFailure.nonRetryable(`refused: ${type}`, type, ...details);

export function createActivities(agenda: Agenda, model: Model, programs: Programs, tables: Tables) {
  const { directories } = programs;
  const records = new Map<string, RunRecord>();
  const recordOf = (runId: string): RunRecord => records.get(runId) ?? records.set(runId, {}).get(runId)!;
  /** By directory: a change, and what it becomes once its helper task has run. */
  const staged = new Map<string, { change: TableChange; afterHelper?: TableChange }>();
  const kept = new Map<string, { finished: FinishedTasks; directory: Directory; takenBy?: string }>();
  const plans = new Map<string, PlannedJob>();
  const claims = new Map<string, Request<'claimRetry'>>();
  const trials = new Map<string, Request<'holdTrial'> & { versions: number[] }>();
  /** By the id of the commit: each table's files before it, and its version afterwards. */
  const commits = new Map<string, { table: string; files: TableFile[]; version: number }[]>();

  function stage(change: TableChange, afterHelper?: TableChange, helper?: EncodedTask): BegunLoad {
    const directory = `/staged/${staged.size}`;
    staged.set(directory, { change, afterHelper });
    return {
      table: change.table,
      rows: 1,
      directory,
      ...(helper && { writing: { task: helper, planned: { ...NO_INPUT, instances: 1 } } }),
    };
  }

  const changeOf = ({ directory }: LoadedTable): TableChange => staged.get(directory)!.change;

  /** Moves the finished tasks of a failed run or a trial to this run. */
  function takeOver(runId: string, from: string | undefined, hasChanged: (task: string, directory: Directory) => boolean) {
    const earlier = from === undefined ? undefined : kept.get(from);
    if (!earlier || earlier.takenBy) return undefined;
    earlier.takenBy = runId;
    const { finished, directory } = earlier;
    const done = Object.entries(finished.done).filter(([task]) => finished.isPublished || !hasChanged(task, directory));
    const isKept = ([name]: [string, unknown]): boolean => done.some(([task]) => name.startsWith(`${task} `));
    directories.set(runId, { ...directory, outputs: new Map([...directory.outputs].filter(isKept)) });
    return { ...finished, done: Object.fromEntries(done) };
  }

  function plan({ runId, job: encoded, continues }: Request<'planJob'>): PlannedJob {
    const linked = linkTables(decodeJob(encoded), undefined);
    assert(linked.ok, JSON.stringify(linked));
    const { job } = linked;
    const hasChanged = (task: string, { read }: Directory): boolean =>
      (task === 'totals' || ancestorsOf(job.tasks, task).has('totals')) && read?.version !== tables.versionOf('totals');
    const finished = takeOver(runId, continues ?? job.retryOf ?? job.promotes, hasChanged);
    const directory: Directory = directories.get(runId) ?? { outputs: new Map(), instances: {} };
    directories.set(runId, directory);
    if (!finished?.done.totals) directory.read = { version: tables.versionOf('totals'), rows: tables.rowsOf('totals') };
    const tasks: Record<string, PlannedTask> = {};
    for (const task of Object.values(job.tasks)) {
      const instances = (directory.instances[task.name] = task.instances === 'auto' ? 1 : task.instances);
      const isDeferred = task.when || task.checksOf || (predecessorsOf(task).length > 0 && agenda.chance(0.5));
      tasks[task.name] = { ...NO_INPUT, instances, ...(isDeferred && { isDeferred: true }) };
    }
    recordOf(runId).isPlanned = true;
    return { runId, digest: 'digest', tasks, ...(finished && { finished }) };
  }

  function prepare(load: Request<'prepareLoads'>[number], { run }: ActivityCall): PreparedLoad {
    const { runId, table, destination, isForced, writer } = load;
    const rows = programs.rowsOf(runId, table);
    if (!rows) throw refuse('StorageFailed');
    const empty = tables.changeFor(destination);
    const compared = { task: table.task };
    const isSame = empty.remove.scope?.kind === 'all' && linesOf(rows).join() === linesOf(tables.rowsOf(destination.table)).join();
    if (isSame && !isForced && !load.reordering)
      return { compared: { ...compared, unchanged: unchangedOf(destination.table) }, loaded: undefined };
    const written = tables.withRows(empty, rows);
    const loaded = model.workOf(run.workflowId).isLarge ? stage(empty, written, writer) : stage(written);
    return { compared, loaded, ...(tables.filesOf(destination.table).length === 0 && { isFirst: true }) };
  }

  const unchangedOf = (location: string) => ({ output: { location }, version: String(tables.versionOf(location)) });

  function assertFits({ runId, tables: loaded = [], lineage }: Commit): void {
    const loads = lineage!.loads;
    const hasRead = loads.some(({ task }) => task === 'totals');
    if (hasRead && directories.get(runId)?.read?.version !== tables.versionOf('totals')) throw refuse('Conflict', { mayRestart: true });
    const isOutdated = loads.some(({ unchanged }) => unchanged && unchanged.version !== unchangedOf(unchanged.output.location).version);
    if (isOutdated || !loaded.every((each) => tables.fits(changeOf(each)))) throw refuse('OutputChanged');
  }

  function commit(request: Commit, { run, isSettled }: ActivityCall): void {
    if (commits.has(request.runId)) return;
    // The real commit finds its files deleted, or its tables changed as they were for the attempt that has answered.
    if (isSettled && !run.ended) return;
    if (!directories.has(request.runId)) throw refuse('StorageFailed');
    assertFits(request);
    const { tables: names } = model.workOf(run.workflowId);
    const before = names.map((table) => ({ table, files: tables.filesOf(table) }));
    for (const loaded of request.tables ?? []) tables.apply(changeOf(loaded));
    commits.set(
      request.runId,
      before.map((each) => ({ ...each, version: tables.versionOf(each.table) })),
    );
    recordOf(run.runId).hasCommitted = true;
    model.publish(run.workflowId);
  }

  const versionsFor = ({ run }: ActivityCall): number[] => model.workOf(run.workflowId).tables.map(tables.versionOf);

  function removeDirectory(runId: string, finished: FinishedTasks | undefined): void {
    const directory = directories.get(runId);
    if (directory && finished) kept.set(runId, { finished, directory });
    directories.delete(runId);
  }

  const activities = {
    claimRetry(own: Request<'claimRetry'>) {
      const holder = claims.get(own.retryOf) ?? claims.set(own.retryOf, own).get(own.retryOf)!;
      if (holder.firstRunId === own.firstRunId) return {};
      claims.set(own.runId, holder);
      return { retriedBy: holder.workflowId };
    },
    planJob(request: Request<'planJob'>) {
      if (!plans.has(request.runId)) plans.set(request.runId, plan(request));
      return plans.get(request.runId);
    },
    planDeferredTask: ({ task, deferred: { isDeferred: _, ...planned } }: Request<'planDeferredTask'>) => ({
      tasks: { [task.name]: { ...planned, ...(task.checksOf && { hasPassed: true }) } },
    }),
    prepareLoads: (loads: Request<'prepareLoads'>, call: ActivityCall) => loads.map((load) => prepare(load, call)),
    finishLoad({ runId, loaded, written }: Request<'finishLoad'>) {
      programs.rowsOf(runId, written);
      return stage(staged.get(loaded.directory)!.afterHelper!);
    },
    beginMerge({ loaded, writer }: Request<'beginMerge'>) {
      const change = changeOf(loaded);
      assert.equal(change.kind, 'merge');
      const ids = tables.rowsIn(change.add).map(({ id }) => id);
      const merged = tables.withoutRows(change, ({ id }) => ids.includes(id));
      return merged.remove.paths.length > 0 ? stage(change, merged, writer) : stage(merged);
    },
    beginComparison({ loaded, writer }: Request<'beginComparison'>) {
      if (agenda.chance(0.2)) return { way: 'whole', because: 'its columns differ' };
      return stage(changeOf(loaded), tables.differenceOf(changeOf(loaded)), writer);
    },
    finishComparison({ runId, loaded, written }: Request<'finishComparison'>) {
      programs.rowsOf(runId, written);
      const difference = staged.get(loaded.directory)!.afterHelper!;
      const isSame = difference.add.length + difference.remove.paths.length === 0 && tables.fits(difference);
      if (isSame) return { replacement: { way: 'unchanged' }, same: { unchanged: unchangedOf(loaded.table) } };
      return { replacement: { way: 'difference', added: 1, removed: 1 }, difference: stage(difference) };
    },
    publishJob: commit,
    holdTrial(trial: Request<'holdTrial'>, call: ActivityCall) {
      if (call.isSettled) return;
      assertFits(trial.publish);
      trials.set(trial.publish.runId, { ...trial, versions: versionsFor(call) });
    },
    admitPromotion: ({ promotes }: Request<'admitPromotion'>) => ({ digest: 'digest', publication: { runId: promotes, atMs: 0 } }),
    publishTrial({ trialRunId }: Request<'publishTrial'>, call: ActivityCall) {
      const { publish, versions } = trials.get(trialRunId)!;
      if (!commits.has(trialRunId) && versions.join() !== versionsFor(call).join()) throw refuse('TrialOutdated');
      commit(publish, call);
    },
    endTrial: ({ publication }: Request<'endTrial'>) =>
      removeDirectory(publication.runId, { ...trials.get(publication.runId)!.cleanup.finished!, isPublished: true, publication }),
    planFailureTasks: (request: Request<'planFailureTasks'>) => plan({ ...request, job: { ...request.job, promotes: undefined } }),
    findInferredTypes: () => [],
    cleanupJob({ runId, isHeld, failed, finished }: Request<'cleanupJob'>) {
      recordOf(runId).isCleaned = true;
      if (!isHeld) removeDirectory(runId, failed && finished);
    },
    packOverview({ progress }: Request<'packOverview'>, { run }: ActivityCall) {
      recordOf(run.runId).progress = progress;
    },

    planUndo: ({ runId }: { runId: string }) => ({
      runIds: [runId],
      records: [],
      result: { job: 'nightly', runId, isPreview: false, publishedAtMs: 0, outputs: [], cursors: 0, laterRuns: 0, notUndone: [] },
    }),
    commitUndo({ runId }: Request<'commitUndo'>, { run }: ActivityCall) {
      if (commits.has(run.runId)) return;
      const written = commits.get(runId)!;
      if (written.some(({ table, version }) => version !== tables.versionOf(table))) throw refuse('Conflict');
      for (const { table, files } of written) tables.replaceFiles(table, 'undo', tables.filesOf(table), files);
      commits.set(run.runId, []);
      model.undo(run.workflowId);
    },
  };
  return { activities, recordOf };
}
