/** A loop of each worker: removes the private Pangu files of jobs that Temporal terminated or timed out, since these jobs cannot clean up. */
import { basename } from 'node:path/posix';
import type { Client } from '@temporalio/client';
import { systemClock } from '../../../services/base/clock.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { inBatches } from '../../../services/base/in-batches.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { JOBS_DIRECTORY, jobDirectory, SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import { KEPT_DIRECTORY, OLD_FAILED_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { WATCHED_DIRECTORY } from '../../../services/fuxi/trigger-contract.ts';
import { LIBRARIES_DIRECTORY } from '../../../services/libraries/contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';

const POLL_MS = 15_000;
/** Number of runs per query to Temporal. */
const RUNS_AT_ONCE = 50;
/** Directories in the same parent that do not belong to a run. */
const NON_RUN_DIRECTORIES = [LIBRARIES_DIRECTORY, KEPT_DIRECTORY, OLD_FAILED_DIRECTORY, SENT_PROGRAMS_DIRECTORY, WATCHED_DIRECTORY];

export function startCleaningEndedJobs({ pangu, client, log }: { pangu: PanguClient; client: Client; log: Logger }): Loop {
  const round = async (): Promise<void> => {
    try {
      for (const runId of await endedRuns(client, await runsWithFiles(pangu))) {
        await pangu.rm(jobDirectory(runId), { recursive: true, force: true, skipTrash: true });
        log.info({ runId }, 'job.files-removed');
      }
    } catch (error) {
      // Temporal or Pangu may be unavailable for a while; there are separate alerts for that.
      log.info({ error: messageOf(error) }, 'job.files-not-looked-at');
    }
  };
  return startLoop({ name: 'job.clean', intervalMs: POLL_MS, clock: systemClock, log, round });
}

async function runsWithFiles(pangu: PanguClient): Promise<string[]> {
  const entries = await entriesOf(pangu, JOBS_DIRECTORY);
  const runs = entries.filter(({ path }) => !NON_RUN_DIRECTORIES.some((other) => path.endsWith(other))).map(({ path }) => basename(path));
  return runs.filter((name) => /^[\w-]+$/.test(name));
}

/** The runs that Temporal reports as ended. A run that Temporal does not know may have just started, so its files stay. */
async function endedRuns(client: Client, runs: string[]): Promise<string[]> {
  const ended: string[] = [];
  for await (const batch of inBatches(runs, RUNS_AT_ONCE)) {
    const ids = batch.map((runId) => `'${runId}'`).join(', ');
    const query = `ExecutionStatus IN ('Terminated', 'TimedOut') AND RunId IN (${ids})`;
    for await (const { runId } of client.workflow.list({ query })) ended.push(runId);
  }
  return ended;
}
