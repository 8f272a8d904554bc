/** A loop of each worker: removes the tables of pipelines' steps once they have expired. Those of an open run stay, however long it waits. */
import { basename } from 'node:path/posix';
import { type Client, WorkflowNotFoundError } from '@temporalio/client';
import { systemClock } from '../../../services/base/clock.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { STEP_TABLES_DIRECTORY, workflowIdOfDirectory } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { KEPT_DAYS } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { oldEntries } from '../../kept/old-entries.ts';

const POLL_MS = 3_600_000;

interface Services {
  pangu: PanguClient;
  client: Client;
  log: Logger;
}

export function startCleaningStepTables(services: Services): Loop {
  const round = (): Promise<void> => cleanStepTables(services, Date.now() - KEPT_DAYS * DAY_MS);
  return startLoop({ name: 'pipeline.clean', intervalMs: POLL_MS, clock: systemClock, log: services.log, round });
}

export async function cleanStepTables(services: Services, beforeMs: number): Promise<void> {
  const { pangu, log } = services;
  for (const group of await oldEntries(pangu, STEP_TABLES_DIRECTORY, Number.POSITIVE_INFINITY))
    for (const directory of await oldEntries(pangu, group, Number.POSITIVE_INFINITY))
      for (const path of await expiredPaths(services, directory, beforeMs)) {
        await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
        log.info({ path }, 'pipeline.tables-removed');
      }
}

/** A workflow that continues as new may never end, so the subdirectories of its earlier runs expire one by one. */
async function expiredPaths({ pangu, client }: Services, directory: string, beforeMs: number): Promise<string[]> {
  const handle = client.workflow.getHandle(workflowIdOfDirectory(basename(directory)));
  const { modifiedAtMs } = await pangu.stat(directory);
  const run = await handle.describe().catch((error) => (error instanceof WorkflowNotFoundError ? undefined : Promise.reject(error)));
  const usedAtMs = run ? (run.closeTime?.getTime() ?? Number.POSITIVE_INFINITY) : modifiedAtMs;
  if (usedAtMs < beforeMs) return [directory];
  // The margin allows for different clocks.
  const old = run ? await oldEntries(pangu, directory, Math.min(beforeMs, run.startTime.getTime() - DAY_MS)) : [];
  return old.filter((path) => basename(path).startsWith('after.'));
}
