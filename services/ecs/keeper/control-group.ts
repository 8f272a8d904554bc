/** Limits and measures a container's CPU, memory and process count, with cgroup v1 or v2. */
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { enableControllers, LEAF_GROUP } from '../../base/enable-controllers.ts';
import { MIB } from '../contract.ts';
import type { RunningGuest } from './guest.ts';
import type { Sandbox } from './sandbox.ts';

const PERIOD_US = 100_000;
const PROCESSES_MAX = 16_384;

export interface ControlGroup extends Pick<RunningGuest, 'use'> {
  /** One cgroup directory per hierarchy. A process must join all of them. */
  directories: string[];
}

export async function makeControlGroup(
  { name, pid }: Pick<Sandbox, 'name' | 'pid'>,
  { cpu, memoryMiB }: { cpu: number; memoryMiB: number },
  root = '/sys/fs/cgroup',
): Promise<ControlGroup> {
  const isV2 = existsSync(join(root, 'cgroup.controllers'));
  // The hierarchies of cgroup v1. systemd in the container makes its own groups in `systemd` and `unified`.
  const hierarchies = ['memory', 'cpu', 'cpuacct', 'pids', ...['systemd', 'unified'].filter((each) => existsSync(join(root, each)))];
  const directories = isV2 ? [join(root, name, 'guest')] : hierarchies.map((each) => join(root, each, name));
  const pathOf = (file: string): string => join(root, isV2 ? '' : file.split('.')[0]!, name, file);
  const read = (file: string): Promise<string> => readFile(pathOf(file), 'utf8');

  for (const directory of directories) await mkdir(directory, { recursive: true });
  if (isV2) {
    // The node's systemd disables controllers that its units don't need, which would drop our limits. It can't while a child group enables them.
    for (const directory of [root, join(root, name)]) await enableControllers(directory);
    // systemd-nspawn delegates only the controllers that the sandbox's init process has.
    await mkdir(join(root, name, LEAF_GROUP));
    await writeFile(join(root, name, LEAF_GROUP, 'cgroup.procs'), String(pid));
  }
  const quotaUs = Math.round(cpu * PERIOD_US);
  const limits = isV2
    ? { 'memory.max': memoryMiB * MIB, 'cpu.max': `${quotaUs} ${PERIOD_US}` }
    : { 'memory.limit_in_bytes': memoryMiB * MIB, 'cpu.cfs_period_us': PERIOD_US, 'cpu.cfs_quota_us': quotaUs };
  for (const [file, value] of Object.entries({ ...limits, 'pids.max': PROCESSES_MAX })) await writeFile(pathOf(file), String(value));

  const usage = async () => ({
    cpuSeconds: isV2 ? Number(/usage_usec (\d+)/.exec(await read('cpu.stat'))![1]) / 1e6 : Number(await read('cpuacct.usage')) / 1e9,
    memoryBytes: Number(await read(isV2 ? 'memory.current' : 'memory.usage_in_bytes')),
  });
  return { directories, use: usage };
}
