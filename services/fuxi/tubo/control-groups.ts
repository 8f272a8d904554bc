/**
 * With a sandbox, the kernel limits each container's resources if Tubo can create cgroups (v2). Otherwise watch-use.ts kills containers that use too
 * much. The containers' cgroups are children of Tubo's own. Only a cgroup without processes can enable controllers for its children, so Tubo and all
 * other processes in its cgroup move into a child named `rest`.
 */
import { readFileSync } from 'node:fs';
import { mkdir, readdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { CONTROLLERS, enableControllers, LEAF_GROUP } from '../../base/enable-controllers.ts';
import type { Resources } from '../contract.ts';
import { PROCESSES_MAX, RUNNER_MIB } from './watch-use.ts';

const CONTAINER_PREFIX = 'container-';
/** The period of the CPU quota in microseconds. */
const PERIOD = 100_000;
/** Removal is retried, because a cgroup stays busy briefly after its last process has exited. */
const REMOVE_TRIES = 20;
const REMOVE_AGAIN_MS = 50;

export interface ControlGroup {
  limit(resources: Pick<Resources, 'cpu' | 'memoryMiB'>): Promise<void>;
  /** Explains an OOM kill of the cgroup's processes, if there was one. */
  whyKilled(): string | undefined;
  /** Call this after the cgroup's processes have been killed. */
  remove(): Promise<void>;
}

export interface ControlGroups {
  /** Creates a cgroup for the process `pid` and its future children. */
  create(pid: number): Promise<ControlGroup>;
}

/** `own`: the directory of Tubo's cgroup. @returns undefined if Tubo can't create cgroups on this system */
export async function openControlGroups(own?: string): Promise<ControlGroups | undefined> {
  try {
    const directory = own ?? (await ownGroup());
    const available = (await readFile(join(directory, 'cgroup.controllers'), 'utf8')).split(/\s+/);
    if (!CONTROLLERS.every((name) => available.includes(name))) return undefined;
    await enableControllers(directory);
    for (const name of await readdir(directory)) if (name.startsWith(CONTAINER_PREFIX)) await rmdir(join(directory, name)).catch(() => {});
    let created = 0;
    return { create: (pid) => createGroup(join(directory, `${CONTAINER_PREFIX}${process.pid}-${++created}`), pid) };
  } catch {
    return undefined;
  }
}

async function ownGroup(): Promise<string> {
  const path = /^0::(.*)$/m.exec(await readFile('/proc/self/cgroup', 'utf8'))![1]!;
  const mount = /^\S+ \S+ \S+ \/ (\S+) .* - cgroup2 /m.exec(await readFile('/proc/self/mountinfo', 'utf8'))![1]!;
  // If another Tubo has already moved this process into the child cgroup `rest`, use the parent.
  return join(mount, basename(path) === LEAF_GROUP ? dirname(path) : path);
}

async function createGroup(directory: string, pid: number): Promise<ControlGroup> {
  await mkdir(directory);
  const set = (name: string, value: string | number) => writeFile(join(directory, name), `${value}`);
  await set('memory.oom.group', 1);
  await set('memory.swap.max', 0).catch(() => {}); // the kernel may have no swap
  // Higher than the process limit of watch-use.ts, so that its check triggers first and can report the reason.
  await set('pids.max', PROCESSES_MAX + 100);
  await set('cgroup.procs', pid);
  let grantMiB = 0;
  return {
    async limit({ cpu, memoryMiB }) {
      grantMiB = memoryMiB;
      await set('memory.max', (memoryMiB + RUNNER_MIB) * 2 ** 20);
      await set('cpu.weight', Math.min(10_000, Math.max(1, Math.round(100 * cpu))));
      await set('cpu.max', `${Math.ceil(cpu) * PERIOD} ${PERIOD}`);
    },
    whyKilled() {
      const kills = Number(/^oom_group_kill (\d+)$/m.exec(readFileSync(join(directory, 'memory.events'), 'utf8'))?.[1] ?? 0);
      return kills > 0 ? `it needed more than "resources.memoryMiB" of its task, which is ${grantMiB}; give the task more` : undefined;
    },
    async remove() {
      for (let tries = 1; ; tries++) {
        try {
          return await rmdir(directory);
        } catch (error) {
          if (tries === REMOVE_TRIES) throw error;
          await new Promise((resolve) => setTimeout(resolve, REMOVE_AGAIN_MS));
        }
      }
    },
  };
}
