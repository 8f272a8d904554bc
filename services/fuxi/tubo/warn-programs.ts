/**
 * Gives a container's programs SIGTERM, and time to end. Only a process that handles the signal can use that time, so only those and their children get
 * it. Their ancestors are paused: a shell that died would end the attempt at once, and one that lived would start its next command.
 */

import { processStartTime, sendSignal, waitForExit } from '../../base/process.ts';
import { type RunningProcess, runningProcesses } from '../../base/running-processes.ts';
import { within } from '../../base/within.ts';
import type { RunnerProcess } from './runner-process.ts';

/** A cancellation stops many containers at once, which share one scan. */
let scanning: Promise<RunningProcess[]> | undefined;

/** The processes that a runner has started, also through others. */
export async function processesBelow(runnerPid: number): Promise<{ own: RunningProcess[]; ancestorsOf(pid: number): number[] }> {
  const all = await (scanning ??= runningProcesses().finally(() => (scanning = undefined)));
  const parents = new Map(all.map(({ pid, parent }) => [pid, parent]));
  const ancestorsOf = (pid: number): number[] => {
    const parent = parents.get(pid);
    return parent ? [parent, ...ancestorsOf(parent)] : [];
  };
  const own = all.filter(({ pid, group }) => pid !== runnerPid && (group === runnerPid || ancestorsOf(pid).includes(runnerPid)));
  return { own, ancestorsOf };
}

/** @param uid the user of a sandbox, whose own helpers are left alone */
async function findHandlers(runnerPid: number, uid: number | undefined): Promise<{ handlers: number[]; signal(): void }> {
  const { own, ancestorsOf } = await processesBelow(runnerPid);
  const handlers = own.filter((each) => (each.handlesTerm ?? true) && each.uid === (uid ?? each.uid)).map(({ pid }) => pid);
  const warned = own.filter(({ pid }) => [pid, ...ancestorsOf(pid)].some((each) => handlers.includes(each)));
  const above = new Set(handlers.flatMap(ancestorsOf));
  const signal = (): void => {
    for (const each of own) if (above.has(each.pid) && !warned.includes(each)) sendSignal(each.pid, 'SIGSTOP');
    for (const { pid } of warned) sendSignal(pid, 'SIGTERM');
  };
  return { handlers, signal };
}

/** Resolves when the programs that handle SIGTERM have ended, or after `graceMs`. */
export async function warnPrograms(runner: RunnerProcess, uid: number | undefined, graceMs: number): Promise<void> {
  const { handlers, signal } = await findHandlers(runner.pid, uid);
  if (handlers.length === 0) return;
  const identities = await Promise.all(handlers.map(async (pid) => ({ pid, startTime: (await processStartTime(pid)) ?? '' })));
  await within(graceMs, runner.announceStop());
  signal();
  await waitForExit(identities, graceMs);
  // The runner's second answer shows that it has read their last output.
  await within(1_000, runner.announceStop());
}
