import { activityInfo } from '@temporalio/activity';
import { hasCode, ignoreCodes } from '../../../services/base/errors.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import type { FinishedTasks } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { PanguError } from '../../../services/pangu/contract.ts';
import type { JobRecord } from '../../../services/shennong/jobs-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { keepFinished } from '../reuse/failed-run.ts';
import { keepDirectories } from '../reuse/keep-outputs.ts';
import { type MemoryRecord, writeNeededMemory } from '../reuse/needed-memory.ts';
import { keepSavedWork } from '../reuse/saved-work.ts';
import type { FuxiServices } from '../services.ts';
import { type EndedStep, recordStep } from './record-step.ts';

/** Timeout for recording the job, because a job must end even while Shennong is down. */
const RECORD_MS_MAX = 1_000;

/** These take longer than the restart of a Pangu master. */
const KEEP_ATTEMPTS = 6;

export interface Cleanup {
  runId: string;
  copies?: string[];
  failed?: true;
  /** The run is a trial that has succeeded, so its private files stay. */
  isHeld?: true;
  finished?: FinishedTasks;
  shared?: SharedFiles;
  record?: JobRecord;
  step?: EndedStep;
  memory?: MemoryRecord;
  /** The tasks whose directories are kept for later runs, and where. */
  keep?: { directory: string; tasks: string[] };
  /** The tasks with `cache` whose saved work no run needs. */
  complete?: string[];
}

interface CleanupResult {
  isUnrecorded?: true;
  /** Why outputs could not be kept. */
  notKept?: string;
}

/**
 * The last activity of a job: deletes its private files and sends its record to Shennong. Idempotent. If the run has failed, the output of its
 * `finished` tasks is kept for a retry. Copy tasks leave staging files in directories outside Pangu (`copies`), which are removed too.
 */
export function createCleanupJob(services: FuxiServices) {
  const { pangu, sharedFiles, shennong } = services;
  async function cleanUp({
    runId,
    copies = [],
    failed,
    isHeld,
    finished,
    shared,
    record,
    keep,
    step,
    memory,
    complete,
  }: Cleanup): Promise<CleanupResult | undefined> {
    // The lists of inputs are private files, so they are gone if an earlier attempt has got past this.
    if (step) await recordStep(services, step).catch(ignoreCodes('ENOENT'));
    const recording =
      record &&
      shennong.recordJob(record, { timeoutMs: RECORD_MS_MAX }).then(
        () => undefined,
        () => ({ isUnrecorded: true as const }),
      );
    // Leftover files in an unreachable directory are harmless, and the job must end.
    for (const directory of copies) await sharedFiles.endCopies(directory, runId).catch(() => {});
    if (memory) await writeNeededMemory(pangu, memory);
    const workProblem = isHeld ? undefined : await keepSavedWork(pangu, runId, complete);
    const notKept = isHeld
      ? undefined
      : ((await removePrivateFiles(pangu, { runId, keep, finished, shared }, { mayBeContinued: failed })) ?? workProblem);
    // The job must end without Postgres too. Whoever lists the open runs corrects them.
    await services.runLog?.end(runId).catch(() => {});
    return notKept === undefined ? recording : { ...(await recording), notKept };
  }
  return (request: Cleanup): Promise<CleanupResult | undefined> => withHeartbeats(() => cleanUp(request));
}

/** Keeps what later runs can reuse first. `mayBeContinued`: by a retry or a promotion. @returns why outputs could not be kept */
export async function removePrivateFiles(
  pangu: PanguClient,
  { runId, keep, finished, shared }: Pick<Cleanup, 'runId' | 'keep' | 'finished' | 'shared'>,
  { mayBeContinued = false },
): Promise<string | undefined> {
  const notKept = keep && (await keepDirectories(pangu, runId, keep.directory, keep.tasks));
  if (mayBeContinued)
    await keepFinished(pangu, runId, finished, shared).catch((error) => {
      // The job must end also with full disks, or if Pangu keeps failing.
      const isLasting = hasCode(error, 'ENOSPC', 'EDQUOT') || activityInfo().attempt >= KEEP_ATTEMPTS;
      if (!(error instanceof PanguError && isLasting)) throw error;
    });
  await pangu.rm(jobDirectory(runId), { recursive: true, force: true, skipTrash: true });
  return notKept;
}
