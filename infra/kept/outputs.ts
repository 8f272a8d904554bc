/** Lists and expires the outputs that jobs have kept for skipping, retries and promotions. */

import { basename } from 'node:path/posix';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import { removeTrial } from '../../activities/fuxi/trials/stored-trial.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { DAY_MS } from '../../services/base/units.ts';
import { expiredEntries } from '../../services/fuxi/core/reuse/expiry.ts';
import {
  FAILED_JOBS_DIRECTORY,
  FAILED_KEPT_MS,
  KEPT_DIRECTORY,
  OLD_FAILED_DIRECTORY,
  TRIALS_DIRECTORY,
} from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { TRIAL_DAYS } from '../../services/fuxi/trials-contract.ts';
import { entriesOf } from '../../services/pangu/client.ts';
import type { FileStat, PanguClient } from '../../services/pangu/contract.ts';
import { REPLACED_DIRECTORY } from '../../services/pangu/participant-contract.ts';
import { oldEntries } from './old-entries.ts';

/** These have rules of their own. */
const OTHER_DIRECTORIES = [FAILED_JOBS_DIRECTORY, REPLACED_DIRECTORY, TRIALS_DIRECTORY];

type Services = Pick<FuxiServices, 'pangu' | 'sqlTables'> & { log: Logger };

interface Expiry extends Services {
  nowMs: number;
  /** The kept directories of the jobs that have a schedule. */
  scheduled?: ReadonlySet<string>;
}

export async function expireKeptOutputs({ pangu, sqlTables, log, nowMs, scheduled }: Expiry): Promise<void> {
  for (const directory of [FAILED_JOBS_DIRECTORY, OLD_FAILED_DIRECTORY]) {
    const expired = await oldEntries(pangu, directory, nowMs - FAILED_KEPT_MS);
    for (const path of expired) await removeForGood(pangu, path);
    if (expired.length > 0) log.info({ jobs: expired.length }, 'job.failed-removed');
  }
  for (const path of await oldEntries(pangu, TRIALS_DIRECTORY, nowMs - TRIAL_DAYS * DAY_MS))
    await removeTrial({ pangu, sqlTables }, basename(path));
  const expired = [...(await keptEntriesByJob(pangu))].flatMap(([job, entries]) =>
    expiredEntries(entries, nowMs, scheduled?.has(job) ?? false),
  );
  for (const { path } of expired) await removeForGood(pangu, path);
  if (expired.length > 0) log.info({ removed: expired.length }, 'job.kept-removed');
}

export const removeForGood = (pangu: PanguClient, path: string): Promise<void> =>
  pangu.rm(path, { recursive: true, force: true, skipTrash: true });

const groupDirectories = async (pangu: PanguClient): Promise<string[]> =>
  (await entriesOf(pangu, KEPT_DIRECTORY))
    .map(({ path }) => path)
    .filter((path) => !OTHER_DIRECTORIES.some((other) => path.endsWith(other)));

/** The indexes, the directories of tasks and the entries of call caches. */
export const keptEntries = async (pangu: PanguClient): Promise<FileStat[]> => [...(await keptEntriesByJob(pangu)).values()].flat();

/** By the job's directory, which is removed if it is empty. */
async function keptEntriesByJob(pangu: PanguClient): Promise<Map<string, FileStat[]>> {
  const kept = new Map<string, FileStat[]>();
  for (const group of await groupDirectories(pangu))
    for (const job of await entriesOf(pangu, group)) {
      const entries = await entriesOf(pangu, job.path);
      kept.set(job.path, entries);
      if (entries.length === 0) await pangu.rm(job.path, { force: true, skipTrash: true }).catch(ignoreCodes('ENOTEMPTY'));
    }
  return kept;
}

/** With replicas. */
export async function storedBytesOf(pangu: PanguClient, ...paths: string[]): Promise<number> {
  let bytes = 0;
  for (const path of paths) bytes += (await pangu.usage(path).catch(ignoreCodes('ENOENT')))?.storedBytes ?? 0;
  return bytes;
}

export const keptOutputBytes = async (pangu: PanguClient): Promise<number> => storedBytesOf(pangu, ...(await groupDirectories(pangu)));
