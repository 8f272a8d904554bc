/**
 * Takes a crash-consistent copy of a running process's files: suspends the process (SIGSTOP), copies the files, and resumes it (SIGCONT). A database
 * that can recover from a crash can use the copy.
 *
 * The target must resume even if this process dies. So a guard shell waits on a pipe that this process holds open, and sends SIGCONT when the pipe
 * closes. The target stays suspended only if this process and the shell are killed together.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:fs';
import { copyFile, readdir, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isSameProcess, type ProcessIdentity, sendSignal, statFields } from '../../services/base/process.ts';

const GUARD = 'read -r _; kill -CONT "$1"';
/** Threads stop when they return from their current system call. That only takes long when a disk hangs. */
const STOP_MS_MAX = 5_000;
const POLL_MS = 1;
const CALLBACK_MS_MAX = 5_000;

/**
 * Suspends `target`, runs `whileSuspended`, which may take a few seconds, and copies `files` into `directory`. Throws if the process exited, resumed
 * or did not stop; the copies are then useless. @returns how long the process was suspended
 */
export async function copyWhileSuspended(
  target: ProcessIdentity,
  files: readonly string[],
  directory: string,
  whileSuspended: () => Promise<void> = async () => {},
): Promise<{ stoppedMs: number }> {
  if (!(await isSameProcess(target.pid, target.startTime))) throw new Error(`process ${target.pid} has ended`);
  const guard = startGuard(target.pid);
  const guardExited = new Promise((resolve) => guard.once('exit', resolve));
  const startedMs = performance.now();
  try {
    sendSignal(target.pid, 'SIGSTOP');
    await untilStopped(target.pid);
    await withCallbackTimeout(whileSuspended());
    // On file systems with reflinks, this is instant at any size.
    for (const file of files) await copyFile(file, join(directory, basename(file)), constants.COPYFILE_FICLONE);
    // If the process was killed or resumed meanwhile, it may have written to its files.
    const stayedSuspended = (await isSameProcess(target.pid, target.startTime)) && (await isStopped(target.pid));
    if (!stayedSuspended) throw new Error(`process ${target.pid} continued or ended while its files were copied`);
    return { stoppedMs: Math.round(performance.now() - startedMs) };
  } finally {
    sendSignal(target.pid, 'SIGCONT');
    guard.stdin!.end();
    // Wait for the shell, so that its signal does not arrive during the next copy.
    await guardExited;
  }
}

async function withCallbackTimeout(work: Promise<void>): Promise<void> {
  const cancelTimeout = new AbortController();
  const timeout = delay(CALLBACK_MS_MAX, undefined, { signal: cancelTimeout.signal }).then(() => {
    throw new Error(`the work during the suspension took more than ${CALLBACK_MS_MAX} ms`);
  });
  timeout.catch(() => {}); // Cancelling the timer rejects this promise.
  await Promise.race([work, timeout]).finally(() => cancelTimeout.abort());
}

function startGuard(pid: number): ChildProcess {
  // The shell must survive a kill of our process group, and a cluster's cleanup, which finds processes by their environment variables.
  const guard = spawn('/bin/sh', ['-c', GUARD, 'sh', String(pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
    cwd: '/',
    env: { PATH: process.env.PATH },
  });
  if (guard.pid === undefined) throw new Error('cannot start a shell, so no process is suspended');
  guard.stdin!.on('error', () => {}); // the shell has already exited
  return guard;
}

async function untilStopped(pid: number): Promise<void> {
  for (const untilMs = performance.now() + STOP_MS_MAX; !(await isStopped(pid)); await delay(POLL_MS))
    if (performance.now() > untilMs) throw new Error(`process ${pid} does not stop`);
}

/** Linux stops the threads of a process one by one. Other systems stop them all at once. */
async function isStopped(pid: number): Promise<boolean> {
  if (process.platform !== 'linux') return true;
  const threads = await readdir(`/proc/${pid}/task`);
  const states = await Promise.all(
    threads.map(async (thread) => {
      const stat = await readFile(`/proc/${pid}/task/${thread}/stat`, 'utf8').catch(() => undefined);
      // A thread that is gone counts as dead (X). Stopped (T), dead and zombie (Z) threads do not write.
      return stat === undefined ? 'X' : statFields(stat)[0]!;
    }),
  );
  return states.every((state) => 'TXZ'.includes(state));
}
