/** A loop of each worker: removes the outputs that jobs have kept for skipping, retries and promotions, once they have expired or take too much space. */

import { basename } from 'node:path/posix';
import type { FuxiServices } from '../../../activities/fuxi/services.ts';
import { removeTrial } from '../../../activities/fuxi/trials/stored-trial.ts';
import { systemClock } from '../../../services/base/clock.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import {
  FAILED_JOBS_DIRECTORY,
  FAILED_KEPT_MS,
  KEPT_DAYS,
  KEPT_DIRECTORY,
  OLD_FAILED_DIRECTORY,
  TRIALS_DIRECTORY,
} from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { TRIAL_DAYS } from '../../../services/fuxi/trials-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { REPLACED_DIRECTORY } from '../../../services/pangu/participant-contract.ts';
import { oldEntries } from './old-entries.ts';

const POLL_MS = 600_000;
/** Kept outputs may take this share of the space that would be free without them, so they shrink as the disks fill. */
const SHARE_OF_FREE_SPACE = 0.2;

/** These have rules of their own. */
const OTHER_DIRECTORIES = [FAILED_JOBS_DIRECTORY, REPLACED_DIRECTORY, TRIALS_DIRECTORY];

type Services = Pick<FuxiServices, 'pangu' | 'sqlTables'> & { log: Logger };

export function startCleaningKeptOutputs({ pangu, sqlTables, log }: Services): Loop {
  const round = (): Promise<void> => cleanKeptOutputs({ pangu, sqlTables, log, nowMs: Date.now() });
  return startLoop({ name: 'job.clean-kept', intervalMs: POLL_MS, clock: systemClock, log, round });
}

/** Removes what has expired, and then the least recently used outputs as far as needed. */
export async function cleanKeptOutputs({ pangu, sqlTables, log, nowMs }: Services & { nowMs: number }): Promise<void> {
  for (const directory of [FAILED_JOBS_DIRECTORY, OLD_FAILED_DIRECTORY]) {
    const expired = await oldEntries(pangu, directory, nowMs - FAILED_KEPT_MS);
    for (const path of expired) await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
    if (expired.length > 0) log.info({ jobs: expired.length }, 'job.failed-removed');
  }
  for (const path of await oldEntries(pangu, TRIALS_DIRECTORY, nowMs - TRIAL_DAYS * DAY_MS))
    await removeTrial({ pangu, sqlTables }, basename(path));
  const trials = (await entriesOf(pangu, TRIALS_DIRECTORY)).map((file) => ({ ...file, path: jobDirectory(basename(file.path)) }));
  const kept = [...trials];
  for (const group of (await entriesOf(pangu, KEPT_DIRECTORY)).filter(
    ({ path }) => !OTHER_DIRECTORIES.some((other) => path.endsWith(other)),
  ))
    for (const job of await entriesOf(pangu, group.path)) {
      const entries = await entriesOf(pangu, job.path);
      for (const entry of entries) kept.push(entry);
      if (entries.length === 0) await pangu.rm(job.path, { force: true, skipTrash: true }).catch(ignoreCodes('ENOTEMPTY'));
    }
  if (kept.length === 0) return;
  let excess = await excessBytes(pangu, trials);
  let removed = 0;
  for (const { path, modifiedAtMs } of kept.sort((a, b) => a.modifiedAtMs - b.modifiedAtMs)) {
    if (modifiedAtMs >= nowMs - KEPT_DAYS * DAY_MS && excess <= 0) break;
    if (excess > 0) excess -= await bytesOf(pangu, path);
    if (trials.some((trial) => trial.path === path)) await removeTrial({ pangu, sqlTables }, basename(path));
    else await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
    removed++;
  }
  if (removed > 0) log.info({ removed }, 'job.kept-removed');
}

async function excessBytes(pangu: PanguClient, trials: readonly FileStat[]): Promise<number> {
  const nodes = (await pangu.space()).filter(({ up }) => up);
  if (nodes.length === 0) return 0;
  let storedBytes = await bytesOf(pangu, KEPT_DIRECTORY);
  for (const directory of OTHER_DIRECTORIES) storedBytes -= await bytesOf(pangu, directory);
  for (const { path } of trials) storedBytes += await bytesOf(pangu, path);
  return storedBytes - SHARE_OF_FREE_SPACE * nodes.reduce((sum, { freeBytes }) => sum + freeBytes, storedBytes);
}

const bytesOf = async (pangu: PanguClient, path: string): Promise<number> =>
  (await pangu.usage(path).catch(ignoreCodes('ENOENT')))?.storedBytes ?? 0;
