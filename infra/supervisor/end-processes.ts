/** Ends the processes that have outlived their supervisor. */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  isSameProcess,
  killProcessesWithEnv,
  killProcessGroup,
  type ProcessIdentity,
  sendSignal,
  waitForExit,
} from '../../services/base/process.ts';
import { findInstanceProcesses } from '../../services/dayu/agent/leftovers.ts';
import { containerEnvEntry } from '../../services/fuxi/attempt-contract.ts';
import { removeTables } from '../../services/sandbox/client.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import type { StartedProcess } from './process-records.ts';

export const GRACE_MS = 10_000;

export const LAUNCH_ID_VARIABLE = 'FEITIAN_LAUNCH_ID';

export async function endProcesses(processes: StartedProcess[]): Promise<void> {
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

export async function containers(layout: ClusterLayout, onlyNode?: string): Promise<ProcessIdentity[]> {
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

/** Also removes the tables of Tubos and routers that were killed. */
export async function removeFirewallTables({ dir, dataOf }: ClusterLayout): Promise<void> {
  const nodes = await readdir(join(dir, 'nodes')).catch(() => []);
  await removeTables({ directories: [dir, dataOf('router'), ...nodes.map((node) => dataOf('tubo', node))] });
}
