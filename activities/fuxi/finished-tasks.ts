/**
 * When a job fails, its finished tasks are kept for a retry: their directories, and a file that describes them. They move from the private directory of the failed
 * run to `/.fuxi/failed`, and from there to the private directory of the retry. Each move is atomic, so only one run can have them.
 */
import { hasCode, ignoreCodes } from '../../services/base/errors.ts';
import { FAILED_JOBS_DIRECTORY, failedJobDirectory, jobDirectory, taskDirectory } from '../../services/fuxi/contract.ts';
import type { Job } from '../../services/fuxi/core/job.ts';
import { outdatedTasks } from '../../services/fuxi/core/outdated-tasks.ts';
import type { Fingerprints, FinishedTasks } from '../../services/fuxi/core/planned-job.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import type { InputServices } from './find-input.ts';
import { findTaskInputs } from './task-inputs.ts';

/** File that describes the finished tasks. Its name is not a valid task name, so it can't collide with a task directory. */
const DESCRIPTION = 'finished.json';

/**
 * Keeps the finished tasks of a failed run and removes its other files. Does nothing if there are none, or if this was already done. `finished` is
 * absent if the run failed before its tasks began. If such a run is itself a retry, the tasks that it took over are kept.
 */
export async function keepFinished(pangu: PanguClient, runId: string, finished?: FinishedTasks): Promise<void> {
  const directory = jobDirectory(runId);
  try {
    if (finished) {
      for await (const { path } of pangu.readdir(directory)) {
        const isFinished = Object.hasOwn(finished.done, path.slice(path.lastIndexOf('/') + 1));
        if (!isFinished) await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
      }
      await pangu.writeFile(`${directory}/${DESCRIPTION}`, JSON.stringify(finished));
    }
    await pangu.stat(`${directory}/${DESCRIPTION}`);
    // The retention period of the directory starts at the failure.
    await pangu.utimes(directory, { modifiedAtMs: Date.now() });
    await pangu.mkdir(FAILED_JOBS_DIRECTORY, { recursive: true });
    await pangu.rename(directory, failedJobDirectory(runId));
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
}

/**
 * Moves the finished tasks of the failed run `from` to its retry `runId`, and returns their description with the new paths. Idempotent. Returns
 * undefined if none were kept, or if `digest` (the hash of the job's task definitions) differs.
 */
export async function takeOverFinished(
  pangu: PanguClient,
  { runId, from, digest }: { runId: string; from: string; digest: string },
): Promise<FinishedTasks | undefined> {
  const kept = await readDescription(pangu, failedJobDirectory(from));
  if (kept?.digest === digest) {
    await pangu.rename(failedJobDirectory(from), jobDirectory(runId)).catch(ignoreCodes('ENOENT')); // a concurrent call may have moved it
  }
  const taken = await readDescription(pangu, jobDirectory(runId));
  return taken && JSON.parse(JSON.stringify(taken).replaceAll(jobDirectory(taken.runId), jobDirectory(runId)));
}

/** Discards the taken-over tasks of run `runId` whose input has changed, and all downstream ones. Idempotent. On InputNotFound nothing is discarded. */
export async function dropOutdated(services: InputServices, runId: string, job: Job, finished: FinishedTasks): Promise<FinishedTasks> {
  const present = new Map<string, Fingerprints>();
  for (const name of Object.keys(finished.done)) present.set(name, (await findTaskInputs(services, job.tasks[name]!)).fingerprints);
  const outdated = outdatedTasks(job, finished, present);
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

async function readDescription(pangu: PanguClient, directory: string): Promise<FinishedTasks | undefined> {
  try {
    return JSON.parse((await pangu.readFile(`${directory}/${DESCRIPTION}`)).toString());
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}
