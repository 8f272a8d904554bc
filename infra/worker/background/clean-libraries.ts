/**
 * A loop of each worker that removes installed libraries from Pangu when no job has used them for 30 days, and the uploads that a dead node left.
 * Nodes renew the modification time of the archives that they use.
 */
import { systemClock } from '../../../services/base/clock.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { LIBRARIES_DIRECTORY } from '../../../services/libraries/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { oldEntries } from '../../kept/old-entries.ts';

const POLL_MS = 3_600_000;
const KEPT_MS = 30 * 86_400_000;

interface Services {
  pangu: PanguClient;
  log: Logger;
}

export function startCleaningLibraries({ pangu, log }: Services): Loop {
  const round = (): Promise<void> => cleanLibraries({ pangu, log });
  return startLoop({ name: 'job.clean-libraries', intervalMs: POLL_MS, clock: systemClock, log, round });
}

export async function cleanLibraries({ pangu, log }: Services): Promise<void> {
  const unused = await oldEntries(pangu, LIBRARIES_DIRECTORY, Date.now() - KEPT_MS);
  for (const path of unused) await pangu.rm(path, { force: true, skipTrash: true });
  if (unused.length > 0) log.info({ archives: unused.length }, 'job.libraries-removed');
}
