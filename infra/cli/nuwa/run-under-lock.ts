import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { sendSignal } from '../../../services/base/process.ts';
import type { HeldLock } from '../../../services/nuwa/contract.ts';
import { hasTerminal, TerminalCommand } from './terminal-command.ts';

const STOP_SIGNALS = ['SIGTERM', 'SIGHUP'] as const;

export interface LockedCommandResult {
  /** Exit code of the command; if a signal ended it, 128 plus the number of the signal, as in a shell. */
  exitCode: number;
  how: string;
  /** The lock was lost before the command ended. */
  lost: boolean;
}

export interface LockedCommand {
  command: readonly string[];
  held: HeldLock;
  /** Aborts when the command should be stopped. */
  interrupted: AbortSignal;
  /** Time between SIGTERM and SIGKILL. */
  graceMs: number;
}

/**
 * For `feitian nuwa lock`: runs a command while the lock is held. The command and its descendants are killed when the lock is lost, and also when
 * this process dies, because the lock then expires one TTL later. In a terminal, the command stays in the foreground process group; otherwise it gets
 * its own group. Errors: the command cannot be started.
 */
export async function runUnderLock({ command, held, interrupted, graceMs }: LockedCommand): Promise<LockedCommandResult> {
  const [program, ...args] = command;
  const terminal = hasTerminal() ? new TerminalCommand() : undefined;
  const child = spawn(program!, args, {
    stdio: 'inherit',
    detached: !terminal,
    env: { ...process.env, FEITIAN_FENCING_TOKEN: `${held.token}`, ...(terminal ? { [terminal.variable]: '1' } : {}) },
  });
  const ended = new Promise<{ code: number | null; signal: NodeJS.Signals | null }>((resolve, reject) => {
    child.once('error', (error: NodeJS.ErrnoException) =>
      reject(new Error(error.code === 'ENOENT' ? `there is no program ${program}` : `${program} could not be started: ${error.message}`)),
    );
    child.once('exit', (code, signal) => resolve({ code, signal }));
  });
  const signalAll = async (signal: 'SIGTERM' | 'SIGKILL'): Promise<void> => {
    const hasEnded = child.exitCode !== null || child.signalCode !== null;
    if (terminal) await terminal.signal(hasEnded ? undefined : child.pid, signal);
    else if (child.pid !== undefined) sendSignal(-child.pid, signal);
  };

  const guard = terminal ? terminal.guard.bind(terminal) : guardGroup;
  const unguard = child.pid === undefined ? (): void => {} : guard(child.pid, graceMs);
  let lost = held.lost.aborted;
  const exited = new AbortController();
  const terminate = async (): Promise<void> => {
    await signalAll('SIGTERM');
    await delay(graceMs, undefined, { signal: exited.signal }).catch(() => {});
    // Send SIGKILL even if the command itself has ended, because its child processes may still run.
    await signalAll('SIGKILL');
  };
  let termination: Promise<void> | undefined;
  const onLost = (): void => {
    lost = true;
    termination ??= terminate();
  };
  const onInterrupted = (): void => void (termination ??= terminate());
  held.lost.addEventListener('abort', onLost);
  // The terminal sends Ctrl-C to the command too, and the command decides what to do: an editor keeps running.
  if (terminal) for (const signal of STOP_SIGNALS) process.on(signal, onInterrupted);
  else interrupted.addEventListener('abort', onInterrupted);
  if (held.lost.aborted) onLost();
  else if (interrupted.aborted) onInterrupted();
  try {
    const { code, signal } = await ended;
    exited.abort();
    await termination;
    const exitCode = code ?? 128 + (signal ? constants.signals[signal] : 0);
    return { exitCode, how: signal ? `ended by ${signal}` : `exit code ${code}`, lost };
  } finally {
    unguard();
    exited.abort();
    held.lost.removeEventListener('abort', onLost);
    interrupted.removeEventListener('abort', onInterrupted);
    for (const signal of STOP_SIGNALS) process.off(signal, onInterrupted);
  }
}

/** The watchdog's script. $0: the process group; $1: seconds between SIGTERM and SIGKILL. A line on stdin makes it exit without killing. */
const WATCHDOG_SCRIPT = 'read -r _ && exit; kill -s TERM -- "-$0" || exit; sleep "$1"; kill -s KILL -- "-$0"';

/**
 * Kills a process group when this process dies, even by SIGKILL. The watchdog is a shell that reads from a pipe. Only this process has the other end,
 * so the shell sees end-of-file when this process dies. It has its own process group, so that killing ours spares it. @returns a function that stops
 * it
 */
function guardGroup(pid: number, graceMs: number): () => void {
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT, `${pid}`, `${graceMs / 1000}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Without a shell there is no watchdog; everything else still works.
  watchdog.on('error', () => {});
  watchdog.stdin.on('error', () => {});
  watchdog.unref();
  return () => watchdog.stdin.end('\n');
}
