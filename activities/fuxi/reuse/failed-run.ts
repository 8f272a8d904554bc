/**
 * When a job fails, its finished tasks are kept for a retry: their directories, and a file that describes them. They move from the private directory of the failed
 * run to the kept outputs, and from there to the private directory of the retry. Each move is atomic, so only one run can have them.
 */

import { posix } from 'node:path';
import { hasCode, ignoreCodes } from '../../../services/base/errors.ts';
import { jobDirectory, taskDirectory } from '../../../services/fuxi/contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { type Job, ownerOf } from '../../../services/fuxi/core/document/job.ts';
import { predecessorsOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { publishesSchema, readsDatabase } from '../../../services/fuxi/core/kinds/program-facts.ts';
import type { FinishedTasks, PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import { upgradeFinishedTasks } from '../../../services/fuxi/core/record/upgrade.ts';
import {
  FAILED_JOBS_DIRECTORY,
  OLD_FAILED_DIRECTORY,
  stagedChangesOf,
  VERSION_LISTS_DIRECTORY,
} from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { outdatedTasks } from '../../../services/fuxi/core/reuse/outdated-tasks.ts';
import { isFresh } from '../../../services/fuxi/core/reuse/skipping.ts';
import { attachmentsIn, rejectedDirectory, SAVED_DIRECTORY } from '../../../services/fuxi/files-contract.ts';
import { isManifest } from '../../../services/fuxi/project-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { isGivenCursorValid } from '../cursors/give-cursor.ts';
import type { InputServices } from '../inputs/find-input.ts';
import { comparableWith } from '../record/before-manifests.ts';
import { digestWithPrograms, tasksDigests } from '../record/digests.ts';
import { uploadsIn, withFileNames } from '../record/explain-files.ts';
import { planCode } from '../record/observe-cursor.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import { withUsedFiles } from '../record/observe-program.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import { dataVersions, examineTask, presentOf } from '../record/observe-task.ts';
import { noTrial } from '../trials/stored-trial.ts';

/** File that describes the finished tasks. Its name is not a valid task name, so it can't collide with a task directory. */
const DESCRIPTION = 'finished.json';

/**
 * Keeps the finished tasks of a failed run and removes its other files. The saved work of the others is kept too. Does nothing if there is neither, or if this was already done. `finished` is
 * absent if the run failed before its tasks began. If such a run is itself a retry, the tasks that it took over are kept.
 */
export async function keepFinished(pangu: PanguClient, runId: string, finished?: FinishedTasks, shared?: SharedFiles): Promise<void> {
  const directory = jobDirectory(runId);
  try {
    if (finished) {
      if (Object.keys(finished.done).length === 0) await pangu.stat(`${directory}/${SAVED_DIRECTORY}`);
      const planned = { ...finished.planned };
      for (const [name, { used }] of Object.entries(finished.done)) {
        const task = (planned[name] = structuredClone(planned[name]!));
        if (task.programs) task.programs = await withUsedFiles(pangu, shared, task.programs, used);
        if (task.skipping?.key) task.skipping.key.versions = await withUsedFiles(pangu, shared, task.skipping.key.versions, used);
      }
      for await (const { path } of pangu.readdir(directory)) {
        const name = path.slice(path.lastIndexOf('/') + 1);
        if (!Object.hasOwn(finished.done, name) && name !== VERSION_LISTS_DIRECTORY && name !== SAVED_DIRECTORY)
          await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
      }
      await pangu.writeFile(`${directory}/${DESCRIPTION}`, JSON.stringify({ ...finished, planned }));
    }
    await pangu.stat(`${directory}/${DESCRIPTION}`);
    // The retention period of the directory starts at the failure.
    await pangu.utimes(directory, { modifiedAtMs: Date.now() });
    await pangu.mkdir(FAILED_JOBS_DIRECTORY, { recursive: true });
    await pangu.rename(directory, `${FAILED_JOBS_DIRECTORY}/${runId}`);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
}

interface Retry {
  parsed: Job;
  /** The linked job, and the versions of its tasks' programs. */
  job: Job;
  programs: Record<string, TaskPrograms>;
}

/** Returns the job's digest, and if it retries a failed run, the finished tasks of that run that are still valid. Idempotent. */
export async function continueFailedRun(
  services: InputServices,
  runId: string,
  { parsed, job, programs }: Retry,
): Promise<{ digest: string; finished?: FinishedTasks | undefined }> {
  const [digest, earlier] = tasksDigests(parsed, job);
  const digests = [digest, earlier, ...(job.trial ? [] : [digestWithPrograms(parsed, job)])];
  let taken: FinishedTasks | undefined;
  for (const from of [job.retryOf, job.promotes]) if (from) taken ??= await takeOverFinished(services.pangu, { runId, from, digests });
  if (job.promotes && !taken?.isPublished) throw noTrial();
  if (!taken?.isPublished) return { digest, finished: taken && (await dropOutdated(services, runId, job, taken, programs)) };
  // What is published stays, unless the user has asked for some of it again.
  const isAskedFor = !job.promotes && Array.isArray(job.fresh) && job.order.some((name) => !job.tasks[name]!.when && isFresh(job, name));
  if (!isAskedFor) return { digest, finished: taken };
  await services.pangu.rm(jobDirectory(runId), { recursive: true, force: true, skipTrash: true });
  return { digest };
}

/**
 * Moves the finished tasks of the failed run `from` to its retry `runId`, and returns their description with the new paths. Idempotent. Returns
 * undefined if none were kept, or if their digest (the hash of the job's task definitions) is none of `digests`.
 */
export async function takeOverFinished(
  pangu: PanguClient,
  { runId, from, digests }: { runId: string; from: string; digests: string[] },
): Promise<FinishedTasks | undefined> {
  for (const directory of [`${FAILED_JOBS_DIRECTORY}/${from}`, `${OLD_FAILED_DIRECTORY}/${from}`]) {
    const kept = await readDescription(pangu, directory);
    // A concurrent call may have moved it.
    if (kept && digests.includes(kept.digest)) await pangu.rename(directory, jobDirectory(runId)).catch(ignoreCodes('ENOENT'));
  }
  const taken = await readDescription(pangu, jobDirectory(runId));
  return taken && JSON.parse(JSON.stringify(taken).replaceAll(jobDirectory(taken.runId), jobDirectory(runId)));
}

/** Discards the taken-over tasks of run `runId` whose input or program has changed, and all downstream ones. Idempotent. On InputNotFound nothing is discarded. */
async function dropOutdated(
  services: InputServices,
  runId: string,
  job: Job,
  finished: FinishedTasks,
  programs: Retry['programs'],
): Promise<FinishedTasks> {
  const changes = new Map<string, Change[] | undefined>();
  for (const name of Object.keys(finished.done)) {
    const task = job.tasks[name]!;
    const planned = finished.planned[name]!;
    // Staged tables are not kept.
    const usesStaged = task.mirrors || publishesSchema(task.program) || stagedChangesOf(planned.skipping);
    const examined = usesStaged ? undefined : await examineTask(services, runId, task, programs[name]!);
    const changed = examined && changesSincePlan(task, planned, examined);
    changes.set(name, changed && (await withFileNames(changed, planned.programs ?? {}, programs[name]!, uploadsIn(services.pangu))));
    if (!task.cursor || changes.get(name)?.length !== 0) continue;
    if (!(await isGivenCursorValid(services, runId, task, await planCode(services, job, task, programs))))
      changes.set(name, [{ kind: 'cursor', id: '' }]);
  }
  const outdated = outdatedTasks(job, changes);
  await dropSavedWork(services.pangu, runId, job, finished, outdated);
  if (outdated.size === 0) return finished;
  const valid: FinishedTasks = {
    ...finished,
    runId,
    done: Object.fromEntries(Object.entries(finished.done).filter(([name]) => !outdated.has(name))),
    outdated: { ...finished.outdated, ...Object.fromEntries(outdated) },
  };
  // The description is written last, so that a retry after a crash finds the same tasks outdated and finishes removing them.
  for (const name of outdated.keys())
    await services.pangu.rm(taskDirectory(runId, name), { recursive: true, force: true, skipTrash: true });
  await services.pangu.writeFile(`${jobDirectory(runId)}/${DESCRIPTION}`, JSON.stringify(valid));
  return valid;
}

/** Undefined if the changes are not known. */
function changesSincePlan(task: Task, { programs, fingerprints }: PlannedTask, examined: ExaminedTask): Change[] | undefined {
  const inputs = examined.found.observed.versions;
  // A SQL stage has no versions: its files are in the query's plan, and are checked only when they are opened.
  const isStage = task.program.kind === 'query';
  if (isStage || readsDatabase(task.program) || (!fingerprints && Object.keys(inputs).length > 0)) return undefined;
  // A plan of an older version has no versions of programs, and is taken over only with the same programs.
  if (!programs) return compareRecord('retry', fingerprints ?? {}, { versions: inputs });
  const recorded = { ...programs, ...dataVersions(task, fingerprints) };
  const present = comparableWith(recorded, presentOf(examined));
  return [...compareRecord('retry', recorded, present), ...(isManifest(task.programs) ? present.unrecorded : [])];
}

/** An unfinished task goes on from its saved work only if no task before it runs again. Its rejected rows are tried again. */
async function dropSavedWork(
  pangu: PanguClient,
  runId: string,
  job: Job,
  { done }: FinishedTasks,
  outdated: ReadonlyMap<string, string>,
): Promise<void> {
  const stays = (name: string): boolean => Object.hasOwn(done, name) && !outdated.has(name);
  for (const { path } of await entriesOf(pangu, `${jobDirectory(runId)}/${SAVED_DIRECTORY}`)) {
    const stage = posix.basename(path);
    const name = Object.hasOwn(job.tasks, stage) ? stage : ownerOf(stage);
    if (stays(name)) continue;
    const goesOn =
      !outdated.has(name) && predecessorsOf(job.tasks[name]!).every(stays) && !(Array.isArray(job.fresh) && isFresh(job, name));
    // The journals for the next run don't say which program has made them.
    for (const each of goesOn ? [rejectedDirectory(runId, stage), attachmentsIn(path, 'journals'), attachmentsIn(path, 'keys')] : [path])
      await pangu.rm(each, { recursive: true, force: true, skipTrash: true });
  }
}

async function readDescription(pangu: PanguClient, directory: string): Promise<FinishedTasks | undefined> {
  const bytes = await pangu.readFile(`${directory}/${DESCRIPTION}`).catch(ignoreCodes('ENOENT'));
  return bytes && upgradeFinishedTasks(JSON.parse(bytes.toString()));
}
