/**
 * A loop of each worker that removes old program archives, which `feitian job submit` uploads to Pangu and many jobs may share. An archive is removed
 * when no job was submitted with it for 60 days, no running job is older than that, and no schedule refers to it. Temporal keeps histories for less
 * than 60 days, so a job that can still be reset finds its programs. The files of a project stay for as long as a manifest lists them.
 */

import { basename, dirname } from 'node:path/posix';
import type { Client } from '@temporalio/client';
import { systemClock } from '../../../services/base/clock.ts';
import { ignoreCodes, tryOr } from '../../../services/base/errors.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import { CONTENT_ENDING, contentPath, isManifest, manifestSchema } from '../../../services/fuxi/project-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { oldEntries } from '../../kept/old-entries.ts';
import { TEAMS_DIRECTORY } from '../../security/teams.ts';
import { OPEN_WORKFLOWS_QUERY } from '../../temporal/running-workflows.ts';

const POLL_MS = 3_600_000;
const KEPT_MS = 60 * 86_400_000;

interface Services {
  pangu: PanguClient;
  client: Pick<Client, 'workflow' | 'schedule'>;
  log: Logger;
}

export function startCleaningSentPrograms({ pangu, client, log }: Services): Loop {
  const round = (): Promise<void> => cleanSentPrograms({ pangu, client, log, before: new Date(Date.now() - KEPT_MS) });
  return startLoop({ name: 'job.clean-programs', intervalMs: POLL_MS, clock: systemClock, log, round });
}

export async function cleanSentPrograms({ pangu, client, log, before }: Services & { before: Date }): Promise<void> {
  const entries = async (directory: string, beforeMs: number) =>
    (await oldEntries(pangu, directory, beforeMs).catch(ignoreCodes('ENOTDIR'))) ?? [];
  let old: string[] = [];
  for (const home of ['', ...(await entries(TEAMS_DIRECTORY, Infinity))])
    old = old.concat(await entries(home + SENT_PROGRAMS_DIRECTORY, before.getTime()));
  if (old.length === 0) return;
  const { count } = await client.workflow.count(
    `WorkflowType IN ('fuxiJob', 'fuxiBackfill', 'fuxiRepair') AND ${OPEN_WORKFLOWS_QUERY} AND StartTime < '${before.toISOString()}'`,
  );
  if (count > 0) return;
  const scheduled = await scheduledInputs(client);
  const contents = old.filter((path) => path.endsWith(CONTENT_ENDING));
  const unused = old.filter((path) => !path.endsWith(CONTENT_ENDING) && !scheduled.includes(basename(path)));
  for (const path of unused) await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
  if (unused.length > 0) log.info({ archives: unused.length }, 'job.programs-removed');
  await cleanContents(pangu, contents, before);
}

/** A content that is still listed gets a new time, so that the manifests are not read again in each round. */
async function cleanContents(pangu: PanguClient, old: readonly string[], before: Date): Promise<void> {
  const listed = new Set<string>();
  for (const directory of new Set(old.map(dirname)))
    for (const path of (await oldEntries(pangu, directory, Infinity)).filter(isManifest)) {
      const text = String(await pangu.readFile(path).catch(ignoreCodes('ENOENT', 'EISDIR')));
      for (const file of tryOr(() => manifestSchema.parse(JSON.parse(text)).files, [])) listed.add(contentPath(path, file));
    }
  for (const path of old) {
    // A submission renews the old contents that it needs, before it writes its manifest.
    const found = await pangu.stat(path).catch(ignoreCodes('ENOENT'));
    if (!found || found.modifiedAtMs >= before.getTime()) continue;
    if (listed.has(path)) await pangu.utimes(path, { modifiedAtMs: Date.now() });
    else await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
  }
}

/** The inputs of all schedules as one string, including schedules that other clients created. */
async function scheduledInputs({ schedule }: Pick<Client, 'schedule'>): Promise<string> {
  const inputs: unknown[] = [];
  for await (const { scheduleId } of schedule.list()) inputs.push((await schedule.getHandle(scheduleId).describe()).action.args);
  return JSON.stringify(inputs);
}
