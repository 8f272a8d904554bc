/** A loop of each worker: removes the files that failed jobs kept in Pangu for a retry, once they are a day old. */
import { systemClock } from '../../../services/base/clock.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { FAILED_JOBS_DIRECTORY, FAILED_KEPT_MS } from '../../../services/fuxi/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { oldEntries } from './old-entries.ts';

const POLL_MS = 600_000;

export function startCleaningFailedJobs({ pangu, log }: { pangu: PanguClient; log: Logger }): Loop {
  const round = (): Promise<void> => cleanFailedJobs({ pangu, log, before: Date.now() - FAILED_KEPT_MS });
  return startLoop({ name: 'job.clean-failed', intervalMs: POLL_MS, clock: systemClock, log, round });
}

export async function cleanFailedJobs({ pangu, log, before }: { pangu: PanguClient; log: Logger; before: number }): Promise<void> {
  const old = await oldEntries(pangu, FAILED_JOBS_DIRECTORY, before);
  for (const path of old) await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
  if (old.length > 0) log.info({ jobs: old.length }, 'job.failed-removed');
}
