/** A loop of each worker: removes the tables of pipelines' steps once they have expired. Those of an open run stay, however long it waits. */
import { basename } from 'node:path/posix';
import { type Client, WorkflowNotFoundError } from '@temporalio/client';
import { systemClock } from '../../services/base/clock.ts';
import type { Logger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { DAY_MS } from '../../services/base/units.ts';
import { KEPT_DAYS } from '../../services/fuxi/core/kept-outputs.ts';
import { STEP_TABLES_DIRECTORY, workflowIdOfDirectory } from '../../services/fuxi/core/pipelines.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { oldEntries } from './old-entries.ts';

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

export async function cleanStepTables({ pangu, client, log }: Services, beforeMs: number): Promise<void> {
  for (const group of await oldEntries(pangu, STEP_TABLES_DIRECTORY, Number.POSITIVE_INFINITY))
    for (const directory of await oldEntries(pangu, group, beforeMs)) {
      if (await wasOpenSince(client, workflowIdOfDirectory(basename(directory)), beforeMs)) continue;
      await pangu.rm(directory, { recursive: true, force: true, skipTrash: true });
      log.info({ directory }, 'pipeline.tables-removed');
    }
}

async function wasOpenSince(client: Client, workflowId: string, sinceMs: number): Promise<boolean> {
  try {
    const { closeTime } = await client.workflow.getHandle(workflowId).describe();
    return closeTime === undefined || closeTime.getTime() >= sinceMs;
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return false;
    throw error;
  }
}
