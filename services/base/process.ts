/**
 * Functions to identify and kill processes reliably.
 *
 * A pid alone does not identify a process, because the system reuses it after the process has ended. A pid *with the process's start time*
 * does. So whoever stores a pid to kill the process later must also store the start time, and check it before the kill.
 */
import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { readBootId } from './boot-id.ts';
import { tryOr } from './errors.ts';

const run = promisify(execFile);

/** Identifies a process, for storing in files. */
export interface ProcessIdentity {
  pid: number;
  startTime: string;
}

/** Start times in /proc count from the host's boot, so the boot id is part of the identity. */
const BOOT = tryOr(() => readBootId().slice(0, 8), 'boot');

/** The start time of process `pid`, as an opaque string for comparisons. Undefined if there is no such process, or if it is a zombie. */
export async function processStartTime(pid: number): Promise<string | undefined> {
  if (!Number.isInteger(pid) || pid <= 0) return undefined;
  return process.platform === 'linux' ? await startTimeFromProc(pid) : await startTimeFromPs(pid);
}

async function startTimeFromProc(pid: number): Promise<string | undefined> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => undefined);
  if (stat === undefined) return undefined;
  const fields = statFields(stat);
  // The main thread becomes a zombie while other threads (field 20 counts all) may still hold the files and ports.
  if ((fields[0] === 'Z' && Number(fields[17]) <= 1) || fields[0] === 'X') return undefined;
  const startTicks = fields[19]; // field 22
  return startTicks === undefined ? undefined : `${BOOT}-${startTicks}`;
}

/** The fields of `/proc/<pid>/stat` from the third on: state, parent, group, … The second, the program's name, may contain spaces and brackets. */
export const statFields = (stat: string): string[] => stat.slice(stat.lastIndexOf(')') + 2).split(' ');

async function startTimeFromPs(pid: number): Promise<string | undefined> {
  try {
    const { stdout } = await run('ps', ['-o', 'stat=,lstart=', '-p', String(pid)], { env: { ...process.env, LC_ALL: 'C', TZ: 'UTC' } });
    const [state, ...started] = stdout.trim().split(/\s+/);
    return !state || state.startsWith('Z') ? undefined : started.join(' ');
  } catch {
    return undefined; // ps exits with code 1 if there is no such process
  }
}

export async function isSameProcess(pid: number, startTime: string): Promise<boolean> {
  return (await processStartTime(pid)) === startTime;
}

/**
 * Sends `signal` to the process group of leader `pid`, unless that pid now belongs to a process with another `startTime`. If the leader has ended,
 * the system does not reuse its pid while the group has members, so those are still signalled. @returns whether there was a process to signal.
 */
export async function killProcessGroup(pid: number, startTime: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<boolean> {
  const found = await processStartTime(pid);
  if (found !== undefined && found !== startTime) return false;
  return sendSignal(-pid, signal);
}

/** Finds the user's processes with `envEntry` (`NAME=value`) in their environment, even outside their process group. Linux only. */
async function processesWithEnv(envEntry: string): Promise<ProcessIdentity[]> {
  if (process.platform !== 'linux') return [];
  const found: ProcessIdentity[] = [];
  for (const name of await readdir('/proc')) {
    const pid = Number(name);
    if (!Number.isInteger(pid) || pid === process.pid) continue;
    const environment = await readFile(`/proc/${pid}/environ`, 'latin1').catch(() => ''); // it belongs to another user or has ended
    if (!environment.includes(envEntry)) continue;
    const startTime = await processStartTime(pid);
    if (startTime) found.push({ pid, startTime });
  }
  return found;
}

/** Killed processes normally exit within milliseconds. Only an overloaded host takes longer. */
export const EXIT_MS_MAX = 5_000;
const POLL_MS = 20;

/** Waits until all processes have ended. @returns those that are still running after `maxMs`. */
export async function waitForExit(processes: readonly ProcessIdentity[], maxMs: number): Promise<ProcessIdentity[]> {
  const untilMs = performance.now() + maxMs;
  let remaining = [...processes];
  for (;;) {
    const alive = await Promise.all(remaining.map(({ pid, startTime }) => isSameProcess(pid, startTime)));
    remaining = remaining.filter((_, index) => alive[index]);
    if (remaining.length === 0 || performance.now() > untilMs) return remaining;
    await delay(POLL_MS);
  }
}

/** Number of scans. A process may have started another one just before it was killed. */
const KILL_ROUNDS_MAX = 5;

/** Kills all processes with `envEntry` in their environment. @returns those that are still running. */
export async function killProcessesWithEnv(envEntry: string): Promise<ProcessIdentity[]> {
  for (let round = 0; round < KILL_ROUNDS_MAX; round++) {
    const marked = await processesWithEnv(envEntry);
    if (marked.length === 0) return [];
    for (const { pid, startTime } of marked) if (await isSameProcess(pid, startTime)) sendSignal(pid, 'SIGKILL');
    const remaining = await waitForExit(marked, EXIT_MS_MAX);
    if (remaining.length > 0) return remaining;
  }
  return [];
}

/** Like `process.kill`, but returns false instead of throwing if there is no such process. */
export function sendSignal(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    // macOS returns EPERM for a group that contains only zombies.
    if (code === 'ESRCH' || (code === 'EPERM' && target < 0)) return false;
    throw error;
  }
}

/** Returns the memory of a process in KiB, on Linux. Memory that several processes share counts once. 0 if the process has ended. */
export async function memoryOfProcess(pid: number | string): Promise<number> {
  const rollup = await readFile(`/proc/${pid}/smaps_rollup`, 'utf8').catch(() => '');
  return Number(/^Pss:\s+(\d+)/m.exec(rollup)?.[1] ?? 0);
}
