/** An attempt that has given up on a lock leaves its reason in a file, so that the attempt which succeeds can name the holder. */

import type { PanguClient } from '../../pangu/contract.ts';
import { isLockWaitFailure } from '../mirror-contract.ts';
import { stagingDirectory } from '../tables-contract.ts';
import type { ConnectionAttempt } from './prepare-connection.ts';

export async function recordLockWait({ assignment, services }: ConnectionAttempt, error: unknown): Promise<void> {
  if (!isLockWaitFailure(error)) return;
  const { job, task, attempt, instance } = assignment;
  const pangu = await services.pangu();
  await pangu.writeFile(`${stagingDirectory(job.runId, task)}/lock-waits/${attempt}.${instance}`, error.reason, { parents: true });
}

/** @param directory that of the mirror */
export async function lockWaitNotes(pangu: PanguClient, directory: string): Promise<string[]> {
  const files = await pangu.glob(`${directory}/lock-waits/*`);
  const reasons = await Promise.all(files.map(async ({ path }) => String(await pangu.readFile(path))));
  // An attempt may have been killed while it wrote.
  return [...new Set(reasons)].filter(Boolean).map((reason) => `an earlier attempt has failed: ${reason}`);
}
