/** The state that a local cluster's launcher hands to its successor in an upgrade. Their versions can differ, so fields may only be added. */

import { z } from 'zod';
import { acquireLock } from '../../services/base/file-lock.ts';
import { EXIT_MS_MAX, sendSignal, waitForExit } from '../../services/base/process.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { processSchema } from '../supervisor/process-records.ts';
import { callLauncher } from './control.ts';
import type { ClusterShape } from './options.ts';

const handOverSchema = z.object({
  /** The launcher, and how to start another one of its version. */
  launcher: z.object({ pid: z.int(), startTime: z.string(), command: z.string(), args: z.array(z.string()) }),
  launchId: z.string(),
  shape: z.custom<ClusterShape>((shape) => typeof shape === 'object' && shape !== null),
  /** The launcher's environment, which contains settings of the cluster. */
  env: z.record(z.string(), z.string()),
  ports: z.array(z.int()),
  processes: z.array(processSchema),
});
export type HandOver = z.output<typeof handOverSchema>;
/** Takes over from the cluster's current launcher by killing it with SIGKILL, which leaves its processes running. Errors: NotRunning, Leftovers. */
export async function takeOverFromLauncher({ controlSocket, lockFile, dir }: ClusterLayout): Promise<HandOver> {
  const handOver = handOverSchema.parse(await callLauncher(controlSocket, { method: 'handOver' }));
  const { launcher } = handOver;
  sendSignal(launcher.pid, 'SIGKILL');
  await waitForExit([launcher], EXIT_MS_MAX);
  const lock = await acquireLock(lockFile);
  if (!lock.acquired) throw new ClusterError('Leftovers', `another process (${lock.holder.pid}) is working in ${dir}`);
  return handOver;
}
