/** Finds what limits this node's CPU time: the host's cores, the CPU affinity, and the quotas of its cgroups. */
import { readFile, stat } from 'node:fs/promises';
import { cpus, hostname } from 'node:os';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { CoreLimits } from '../master-contract.ts';

const CHECK_MS = 30_000;

/** Other systems than Linux have none of these files. */
const textOf = async (...path: string[]): Promise<string> => (await readFile(join(...path), 'utf8').catch(() => '')).trim();

export async function readCoreLimits(proc = '/proc'): Promise<CoreLimits> {
  // Docker's containers have their own host names, but their host's boot id.
  const host = (await textOf(proc, 'sys/kernel/random/boot_id')) || hostname();
  const limits = { [host]: cpus().length };
  const affinity = /^Cpus_allowed_list:\s*(\S+)/m.exec(await textOf(proc, 'self/status'))?.[1];
  if (affinity) limits[`${host}/cpus/${affinity}`] = countCpus(affinity);
  for (const group of await cpuGroups(proc)) {
    const cores = await quotaOf(group);
    // Unlike its path, a cgroup's inode is the same in all namespaces.
    if (cores > 0) limits[`${host}/cgroup/${(await stat(group)).ino}`] = cores;
  }
  return limits;
}

/** Calls `onChange` after a change such as `docker update --cpus`. */
export function watchCoreLimits(first: CoreLimits, log: Logger, onChange: (limits: CoreLimits) => void): Loop {
  let reported = first;
  const round = async (): Promise<void> => {
    const limits = await readCoreLimits();
    if (!isDeepStrictEqual(limits, reported)) onChange(limits);
    reported = limits;
  };
  return startLoop({ name: 'core-limits', intervalMs: CHECK_MS, clock: systemClock, log, round });
}

/** @param list such as `0-3,8` */
function countCpus(list: string): number {
  const ranges = list.split(',').map((range) => range.split('-').map(Number));
  return ranges.reduce((sum, range) => sum + range.at(-1)! - range[0]! + 1, 0);
}

/** The directories of this process's CPU cgroup and of its visible ancestors, in cgroups v1 or v2. */
async function cpuGroups(proc: string): Promise<string[]> {
  const [groups, mounts] = [await textOf(proc, 'self/cgroup'), await textOf(proc, 'self/mountinfo')];
  const inV1 = /^\d+:[^:]*\bcpu\b[^:]*:(.*)$/m.exec(groups);
  const path = (inV1 ?? /^0::(.*)$/m.exec(groups))?.[1];
  const mount = mounts.split('\n').find((line) => (inV1 ? / - cgroup .*\bcpu\b/ : / - cgroup2 /).test(line));
  if (!path || !mount) return [];
  const [root, mountPoint] = mount.split(' ').slice(3);
  const names = relative(root!, path).split('/').filter(Boolean);
  return [mountPoint!, ...names.map((_, depth) => join(mountPoint!, ...names.slice(0, depth + 1)))];
}

/** In cores. Without a quota, it is negative (v1) or NaN. */
async function quotaOf(group: string): Promise<number> {
  const inV2 = await textOf(group, 'cpu.max');
  const [quota, period] = inV2 ? inV2.split(' ') : [await textOf(group, 'cpu.cfs_quota_us'), await textOf(group, 'cpu.cfs_period_us')];
  return Number(quota) / Number(period);
}
