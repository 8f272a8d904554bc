import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { tryOr } from '../../../base/errors.ts';
import { sendSignal, statFields } from '../../../base/process.ts';
import { ownPids } from './guard.ts';

/** Number of scans. A process may have started another one just before it was killed. */
const ROUNDS_MAX = 5;
/** During a command shorter than this, pids can't wrap around to the same number, so /proc need not be listed. */
const QUICK_MS = 200;

/**
 * Kills the processes that a task's command left in the background: members of this runner's process group, other than the runner and its helpers.
 * They are found in /proc; on a system without it, they live until the container ends. The reads are synchronous, because /proc never waits for a
 * disk and asynchronous reads take ten times the CPU time.
 * @param variable also kills the processes that have left the group, but have this entry in their environment
 */
export function killLeftoverProcesses(commandPid: number, ranMs: number, variable?: string): void {
  const hasVariable = (pid: number): boolean => variable !== undefined && read(`/proc/${pid}/environ`).split('\0').includes(variable);
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const left = startedSince(commandPid, ranMs).filter(
      (pid) => !ownPids.has(pid) && (isInOwnGroup(read(`/proc/${pid}/stat`)) || hasVariable(pid)) && !isOwnThread(pid),
    );
    if (left.length === 0) return;
    for (const pid of left) sendSignal(pid, 'SIGKILL');
  }
}

/** The pids that a command's processes may have. Pids increase until they wrap around. */
function startedSince(commandPid: number, ranMs: number): number[] {
  const newest = Number(read('/proc/loadavg').split(' ')[4]);
  if (ranMs < QUICK_MS && newest >= commandPid) return Array.from({ length: newest - commandPid }, (_, i) => commandPid + 1 + i);
  const lowest = commandPid > process.pid && newest >= commandPid ? commandPid : 0;
  return pids().filter((pid) => pid > lowest);
}

function pids(): number[] {
  return tryOr(() => readdirSync('/proc').map(Number), []);
}

function read(path: string): string {
  return tryOr(() => readFileSync(path, 'utf8'), ''); // empty if the process has ended, or the system has no /proc
}

/** A candidate pid may be a thread of this runner: /proc has unlisted directories for threads too. */
const isOwnThread = (id: number): boolean => existsSync(`/proc/self/task/${id}`);

function isInOwnGroup(stat: string): boolean {
  const [state, , group] = statFields(stat);
  return Number(group) === process.pid && state !== 'Z' && state !== 'X';
}
