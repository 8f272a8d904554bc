/** With `--sandbox`, kills containers that use more than their grant. It polls every half second, so short peaks can go unnoticed. */
import { systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop, UNTIL_WOKEN_MS } from '../../base/loop.ts';
import { type RunningProcess, runningProcesses } from '../../base/running-processes.ts';

const CHECK_MS = 500;
/** Extra memory allowed for the runner itself: Node and its buffers. The grant is for the program. */
export const RUNNER_MIB = 128;
export const PROCESSES_MAX = 1_000;

/** A container whose memory, process count and disk use are monitored. */
export interface MonitoredContainer {
  readonly directory: string;
  /** The leader of the container's process group, while it has work. */
  readonly pid: number | undefined;
  /** The container's sandbox user, if any. All processes of this user count, even outside the process group. */
  readonly uid: number | undefined;
  readonly memoryMiB: number;
  /** Kills the container's processes, fails the attempt with this reason, and removes its files. */
  stopFor(reason: string, isOutOfMemory?: boolean): Promise<void>;
}

/** Periodically checks the containers that have processes. The loop sleeps while there are no containers: wake it when one is added. */
export function watchRunning(
  containers: () => Iterable<MonitoredContainer>,
  { check, ...options }: { name: string; intervalMs: number; log: Logger; check(running: readonly MonitoredContainer[]): Promise<void> },
): Loop {
  const round = async (): Promise<number> => {
    const all = [...containers()];
    const running = all.filter(({ pid }) => pid !== undefined);
    if (running.length > 0) await check(running);
    return all.length === 0 ? UNTIL_WOKEN_MS : options.intervalMs;
  };
  return startLoop({ ...options, clock: systemClock, round });
}

export function enforceLimits(containers: () => Iterable<MonitoredContainer>, log: Logger, processesMax = PROCESSES_MAX): Loop {
  const check = async (running: readonly MonitoredContainer[]): Promise<void> => {
    const processes = await runningProcesses();
    const ended: Promise<void>[] = [];
    for (const { pid, uid, memoryMiB, stopFor } of running) {
      const containerProcesses = processes.filter((process) => process.group === pid || process.uid === uid);
      const hasTooMany = containerProcesses.length > processesMax;
      const reason = hasTooMany ? `it started more than ${processesMax} processes` : await memoryProblem(containerProcesses, memoryMiB);
      if (reason !== undefined) ended.push(stopFor(reason, !hasTooMany));
    }
    await Promise.all(ended);
  };
  return watchRunning(containers, { name: 'use', intervalMs: CHECK_MS, log, check });
}

async function memoryProblem(processes: readonly RunningProcess[], memoryMiB: number): Promise<string | undefined> {
  // The exact figure walks all page tables, which for a hundred idle containers takes half a core.
  if (processes.reduce((kib, { residentKiB }) => kib + residentKiB, 0) / 1_024 <= memoryMiB + RUNNER_MIB) return undefined;
  const used = await memoryOf(processes);
  if (used <= memoryMiB + RUNNER_MIB) return undefined;
  return `it used ${Math.round(used - RUNNER_MIB)} MiB, but "resources.memoryMiB" of its task is ${memoryMiB}; give the task more`;
}

/** Returns the memory that these processes use, in MiB. */
async function memoryOf(processes: readonly RunningProcess[]): Promise<number> {
  let kib = 0;
  for (const { memoryKiB } of processes) kib += await memoryKiB();
  return kib / 1_024;
}
