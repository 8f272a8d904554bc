/** Plans a task that may be skipped, once its predecessors are done. It takes all of its output from an earlier run, that of some instances, or none. */

import { joinNotes, withoutNotes } from '../../../services/base/notes.ts';
import { quantity } from '../../../services/base/units.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { hasOwnProcess } from '../../../services/fuxi/core/document/task-options.ts';
import type { PlannedTask, TaskPlan } from '../../../services/fuxi/core/plan/planned-job.ts';
import { sourceTypesOf } from '../../../services/fuxi/core/plan/source-types.ts';
import { nameOf } from '../../../services/fuxi/core/record/describe-changes.ts';
import {
  type KeptScope,
  type KeptTask,
  type Skipping,
  type TaskKey,
  VERSION_LISTS_DIRECTORY,
} from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { FRESH_RUN, hasShuffle, nearestRunOf, skipsByInstance, whyRunsAgain } from '../../../services/fuxi/core/reuse/skipping.ts';
import { keptWorkDirectory } from '../../../services/fuxi/files-contract.ts';
import type { KeyedQueryHints } from '../../../services/fuxi/keyed-query-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { hiddenFileNotes } from '../inputs/find-task-inputs.ts';
import { isRepeatableQuery } from '../inputs/resolve-task.ts';
import { beginKeyedQuery } from '../keyed-query/begin-query.ts';
import { beginByKey } from '../plan/plan-by-key.ts';
import { NO_INPUT, planTask, type TaskToPlan } from '../plan/plan-task.ts';
import { storeIfLarge } from '../plan/store-plan.ts';
import { instanceKeys } from '../record/digests.ts';
import { notesOnTimes, uploadsIn, withFileNames } from '../record/explain-files.ts';
import { recordInputs } from '../record/observe-inputs.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import { changesOf } from '../record/observe-task.ts';
import type { FuxiServices } from '../services.ts';
import { withComparedInput } from './earlier-keys.ts';
import { findUnchanged, reuseAll, reuseInstances } from './find-reusable.ts';
import { findKeptCalls } from './kept-calls.ts';
import { describeSavedWork, GOES_ON, takeSavedWork, type WorkRequest } from './saved-work.ts';

export interface SkippableTask extends TaskToPlan {
  examined: ExaminedTask;
  /** The task's kept outputs from earlier runs, the best match of date and parameters first. */
  keptRuns: KeptTask[];
  /** Absent in a forecast, which must take nothing. */
  saving?: WorkRequest['saving'] | undefined;
  /** Set for a deferred task. */
  kept?: KeptScope;
  /** Set for a query with `cache.by`. */
  keyed?: KeyedQueryHints | undefined;
}

const keysPath = (runId: string, { name }: Task): string => `${jobDirectory(runId)}/${VERSION_LISTS_DIRECTORY}/${name}.keys`;

/** Failures: those of `planTask`. */
export async function planOrSkip(services: FuxiServices, given: SkippableTask): Promise<TaskPlan> {
  const request = given.task.cacheKey ? { ...given, examined: withComparedInput(given.examined, given.runId) } : given;
  const { runId, task, examined, isFresh, saving } = request;
  const { found } = examined;
  // An earlier task may have changed a view since the job was planned.
  if (task.cache === undefined && Object.keys(found.definitions).length > 0 && !(await isRepeatableQuery(services, found.task)))
    return planTask(services, { ...request, found });
  const mayReuse = examined.unversioned.length === 0 && !hasShuffle(task);
  const keptRuns = request.keptRuns.filter(({ madeBy }) => mayReuse && (!isFresh || madeBy.runId === saving?.continues));
  const kept = await findUnchanged(services, keptRuns, examined);
  if (kept) return { tasks: { [task.name]: await planSkipped(services, runId, task, examined, kept) } };
  if (request.keyed) return beginKeyedQuery(services, request, keptRuns, await whyRuns(services, request));
  const byKey = task.cacheKey && (await beginByKey(services, request, keptRuns, await whyRuns(services, request)));
  if (byKey) return { tasks: { [task.name]: byKey } };

  const keepsWork = saving && mayReuse && task.cache === true;
  const saved = keepsWork && hasOwnProcess(task.program) ? await takeSavedWork(services.pangu, { ...request, saving }) : undefined;
  const unused = keepsWork && !saved && !isFresh ? await describeSavedWork(services.pangu, { ...request, saving }) : undefined;
  const journals = saved && { ...saved, directory: keptWorkDirectory(runId, task.name) };
  const keptCalls = task.batchFiles ? await withHeartbeats(() => findKeptCalls(services.pangu, keptRuns, examined, journals)) : undefined;
  const plan = await planTask(services, { ...request, found, keptCalls });
  const planned = plan.tasks[task.name]!;
  const because = (await whyRuns(services, request)) ?? (saved && 'runs again: an earlier run has not finished it');
  const skipping: Skipping = { ...(because && { because }), ...withoutNotes(planned, hiddenFileNotes(found)) };
  plan.tasks[task.name] = { ...planned, ...joinNotes(planned, unused && unused !== GOES_ON ? [unused] : []), skipping };
  if (examined.unversioned.length > 0) return plan;

  skipping.key = { versions: examined.versions, sourceTypes: planned.sourceTypes };
  if (keepsWork) skipping.savedWork = saved ? 'found' : 'none';
  if (saved && !keptCalls) skipping.because = `${because}; ${GOES_ON}`;
  if (keptCalls?.claimed.files) {
    skipping.calls = keptCalls.claimed;
    skipping.because = `${because}; ${skipping.calls.files} of ${quantity(planned.inputFiles, 'file')} skipped: unchanged`;
  }
  const isCut = plan.stages?.[task.name] !== undefined;
  const keys = skipsByInstance(task) && !isCut ? await instanceKeys(services.pangu, found.task, planned, examined) : undefined;
  if (!keys) return plan;
  skipping.key.instances = await storeIfLarge(services.pangu, keysPath(runId, task), keys);
  const partial = await reuseInstances(services.pangu, runId, task.name, keptRuns, keys, examined.programs);
  if (partial) {
    const { reuse } = partial;
    skipping.reuse = reuse;
    for (const each of [plan.tasks[task.name]!, skipping])
      Object.assign(each, joinNotes(each, notesOnTimes(task, partial.kept.key.versions, examined.programs)));
    // A file or a value may only have been removed.
    const reason = reuse.toRun.length > 0 ? `${because}; ` : '';
    skipping.because = `${reason}${reuse.counts.instances} of ${quantity(keys.length, 'instance')} skipped: unchanged since ${reuse.madeBy.workflowId}`;
  }
  return plan;
}

/** Explains to the user why the task is not skipped. Undefined if it has never run. */
export async function whyRuns(
  { pangu }: FuxiServices,
  { task, examined, keptRuns, isFresh }: Pick<SkippableTask, 'task' | 'examined' | 'keptRuns' | 'isFresh'>,
): Promise<string | undefined> {
  if (isFresh) return FRESH_RUN;
  if (examined.unversioned.length > 0) return `runs: it is not known whether ${examined.unversioned.map(nameOf).join(', ')} changed`;
  const changes = keptRuns.map((kept) => changesOf(examined, kept));
  const nearest = nearestRunOf(changes);
  if (nearest >= 0)
    changes[nearest] = await withFileNames(changes[nearest]!, keptRuns[nearest]!.key.versions, examined.programs, uploadsIn(pangu));
  const reason = whyRunsAgain(keptRuns, changes, nearest, hasShuffle(task));
  return reason && `runs again: ${reason}`;
}

export async function planSkipped(
  { pangu }: FuxiServices,
  runId: string,
  task: Task,
  { found, versions, programs }: ExaminedTask,
  kept: KeptTask,
): Promise<PlannedTask> {
  const { instances: keys, inputFiles, byKey, sourceTypes = sourceTypesOf(found.task, found.tables, found.definitions) } = kept.key;
  const key: TaskKey = { versions, sourceTypes, byKey };
  if (keys) key.instances = await storeIfLarge(pangu, keysPath(runId, task), keys);
  if (inputFiles) key.inputFiles = await storeIfLarge(pangu, keysPath(runId, task), inputFiles);
  const reuse = await reuseAll(pangu, runId, task.name, kept, programs);
  // These stay with the kept output, because its key takes the present times.
  const notes = joinNotes(kept, withoutNotes(notesOnTimes(task, kept.key.versions, programs), kept));
  return {
    ...NO_INPUT,
    instances: kept.counts.instances,
    ...(await recordInputs(pangu, runId, found)),
    sourceTypes,
    skipping: { key, reuse, because: `skipped: unchanged since ${kept.madeBy.workflowId}`, ...notes },
    ...joinNotes(notes, hiddenFileNotes(found)),
  };
}
