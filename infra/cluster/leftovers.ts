/**
 * Cleans up processes that a cluster left running when its launcher died, and checks after every stop that nothing is left. Processes are found in
 * three ways, because each finds some that the others miss:
 * - the launcher's record of the processes that it started;
 * - the pid files of Tubo's containers and Dayu's services, which have their own process groups;
 * - on Linux, a marker variable in the environment, which shows descendants of the launcher and of jobs' programs, in any process group.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  EXIT_MS_MAX,
  isSameProcess,
  killProcessesWithEnv,
  killProcessGroup,
  type ProcessIdentity,
  sendSignal,
  waitForExit,
} from '../../services/base/process.ts';
import { findInstanceProcesses } from '../../services/dayu/agent/leftovers.ts';
import { containerEnvEntry } from '../../services/fuxi/attempt-contract.ts';
import { ClusterError } from '../errors.ts';
import type { LauncherRecord } from './launcher-record.ts';
import type { ClusterLayout } from './layout.ts';
import { awaitPortsFree } from './ports.ts';
import { removeFirewall } from './sandbox.ts';

export const GRACE_MS = 10_000;

export const LAUNCH_ID_VARIABLE = 'FEITIAN_LAUNCH_ID';

/** Stops the processes of a dead launcher, lowest `stopTier` first. Errors: Leftovers. */
export async function clearLeftovers(layout: ClusterLayout, record: LauncherRecord): Promise<void> {
  await endProcesses(record.processes);
  await killContainers(layout);
  await verifyNothingLeft(layout, record);
}

export async function endProcesses(processes: LauncherRecord['processes']): Promise<void> {
  for (const tier of [...new Set(processes.map(({ stopTier }) => stopTier))].sort((a, b) => a - b)) {
    const ours = processes.filter(({ stopTier }) => stopTier === tier);
    await Promise.all(ours.map((process) => end(process, process.stopSignal)));
  }
}

async function end(process: ProcessIdentity, stopSignal: NodeJS.Signals): Promise<void> {
  const { pid, startTime } = process;
  if ((await isSameProcess(pid, startTime)) && sendSignal(pid, stopSignal)) await waitForExit([process], GRACE_MS);
  await killProcessGroup(pid, startTime);
}

/** Kills the containers and services of all nodes, or of one, including their process groups. */
export async function killContainers(layout: ClusterLayout, node?: string): Promise<void> {
  await Promise.all((await containers(layout, node)).map(({ pid, startTime }) => killProcessGroup(pid, startTime)));
  await killProcessesWithEnv(containerEnvEntry(node === undefined ? join(layout.dir, 'nodes') : layout.nodeDirectory(node)));
}

async function containers(layout: ClusterLayout, onlyNode?: string): Promise<ProcessIdentity[]> {
  const nodes = onlyNode ? [onlyNode] : await readdir(join(layout.dir, 'nodes')).catch(() => []);
  const found: ProcessIdentity[] = [];
  for (const node of nodes) {
    found.push(...(await findInstanceProcesses(layout.dataOf('tubo', node))));
    const directory = join(layout.dataOf('tubo', node), 'containers');
    for (const id of await readdir(directory).catch(() => [])) {
      try {
        found.push(JSON.parse(await readFile(join(directory, id, 'pid'), 'utf8')) as ProcessIdentity);
      } catch {
        // The container has no running process.
      }
    }
  }
  return found;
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
