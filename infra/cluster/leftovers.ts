/**
 * Cleans up processes that a cluster left running when its launcher died, and checks after every stop that nothing is left. Processes are found in
 * three ways, because each finds some that the others miss:
 * - the launcher's record of the processes that it started;
 * - the pid files of Tubo's containers and Dayu's services, which have their own process groups;
 * - on Linux, a marker variable in the environment, which shows descendants of the launcher and of jobs' programs, in any process group.
 */

import { EXIT_MS_MAX, killProcessesWithEnv, type ProcessIdentity, waitForExit } from '../../services/base/process.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { awaitPortsFree } from '../setup/ports.ts';
import { containers, endProcesses, killContainers, LAUNCH_ID_VARIABLE } from '../supervisor/end-processes.ts';
import type { LauncherRecord } from './launcher-record.ts';
import { removeFirewall } from './sandbox.ts';

/** Stops the processes of a dead launcher, lowest `stopTier` first. Errors: Leftovers. */
export async function clearLeftovers(layout: ClusterLayout, record: LauncherRecord): Promise<void> {
  await endProcesses(record.processes);
  await killContainers(layout);
  await verifyNothingLeft(layout, record);
}

/** Throws Leftovers, naming each process and port, if any of the cluster's is still in use. Once no process is left, removes the firewall. */
export async function verifyNothingLeft(layout: ClusterLayout, record: LauncherRecord): Promise<void> {
  const known: ProcessIdentity[] = [...record.processes, ...(await containers(layout))];
  const left = await waitForExit(known, EXIT_MS_MAX);
  left.push(...(await killProcessesWithEnv(`${LAUNCH_ID_VARIABLE}=${record.launchId}\0`)));
  if (left.length === 0) await removeFirewall(layout);
  const ports = await awaitPortsFree(record.ports);
  if (left.length === 0 && ports.length === 0) return;
  const what = [...left.map(({ pid }) => `process ${pid}`), ...ports.map((port) => `port ${port}`)].join(', ');
  throw new ClusterError('Leftovers', `still running after the stop: ${what}`, { details: { pids: left.map(({ pid }) => pid), ports } });
}
