/** Spawns one process of a local cluster for the launcher, and follows its readiness and its exit. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../services/base/errors.ts';
import { isSameProcess, killProcessGroup, type ProcessIdentity, processStartTime, sendSignal } from '../../services/base/process.ts';
import type { UserIds } from '../setup/postgres-user.ts';

export interface ProcessSpec {
  role: string;
  node?: string;
  /** Name of the instance, for roles with several processes that belong to no node. */
  instance?: string;
  command: string;
  args: readonly string[];
  env: Readonly<Record<string, string | undefined>>;
  runAs?: UserIds;
  /** The process writes its output directly to this file, so that it keeps working when the launcher dies. */
  log: string;
  /** Readiness check: the process sends an IPC message, or this function resolves. */
  ready: 'message' | ((signal: AbortSignal) => Promise<void>);
  /** @default 5 minutes */
  readyMsMax?: number;
  stopSignal: 'SIGTERM' | 'SIGINT';
  /** The signal for a stop that a restart follows at once. @default stopSignal */
  restartSignal?: 'SIGTERM' | 'SIGINT';
  /** Processes with lower numbers are stopped first. */
  stopTier: number;
  /** Set if it runs users' programs: how long they may take to stop, before its own stop begins. */
  programsMsMax?: number;
  /** On replacement, start the new process before the old one stops. The new one waits for the port, so that callers hardly notice. */
  startsBeside?: boolean;
  /** The Feitian build that the process runs, or that generated its configuration. Absent for Postgres and Temporal. */
  build?: string;
  /** On a host: the process is replaced when this changes, and not when its arguments do. */
  revision?: string | undefined;
}

/** The name of a process within its cluster: its role, plus its node or instance if the role has several. */
export function processName(role: string, nodeOrInstance: string | undefined): string {
  return nodeOrInstance ? `${role}/${nodeOrInstance}` : role;
}

/** IPC messages from a role's process to the launcher; see cli/cluster/run-roles.ts. */
export type ProcessMessage =
  | { kind: 'ready'; address?: string }
  /** The process is ready, except that the process it replaces still holds the port. */
  | { kind: 'waiting' }
  /** The process was told to stop, and is finishing its work. */
  | { kind: 'leaving' }
  /** The answer to the launcher's only message, `{ kind: 'stopPrograms' }`. */
  | { kind: 'programsStopped' };

/** Startup timeout. A start normally takes seconds, and a minute on a heavily overloaded host. */
const READY_MS_MAX = 300_000;

/** One run of a process, from its start to its end. */
export interface ProcessRun {
  /** 0 if it could not be started. */
  readonly pid: number;
  readonly startTime: string;
  /** Rejects if the process ended before it was ready, or took too long. */
  readonly ready: Promise<{ address?: string }>;
  /** Resolves when the process is ready, or is waiting for its port. Rejects like `ready`. */
  readonly waiting: Promise<unknown>;
  /** Resolves when the process reports that it has begun to stop. */
  readonly leaving: Promise<unknown>;
  /** Resolves with a description of how it ended. By then the rest of its process group has been killed too. */
  readonly ended: Promise<string>;
  /** Does nothing after the process has ended, because its pid may belong to another process by then. */
  signal(signal: NodeJS.Signals): void;
  /** An adopted process has no channel for this. */
  stopPrograms?(): Promise<unknown>;
}

/** Never rejects. If the process can't be started, the result is a run that has already ended. */
export async function spawnProcessRun(spec: ProcessSpec): Promise<ProcessRun> {
  let child: ChildProcess;
  try {
    child = spawnInto(spec);
  } catch (error) {
    return failedRun(`could not be started: ${messageOf(error)}`);
  }
  const exit = exitOf(child);
  const pid = child.pid ?? 0;
  const startTime = (await processStartTime(pid)) ?? 'gone';

  let hasExited = false;
  const ended = exit.then(async (how) => {
    hasExited = true;
    if (pid) await killProcessGroup(pid, startTime);
    return how;
  });
  const ready = readiness(spec, child, ended);
  ready.catch(() => {}); // avoid an unhandled rejection; the caller may not wait for it
  const waiting = Promise.race([ready, messageFrom(child, 'waiting')]);
  waiting.catch(() => {});
  const leaving = messageFrom(child, 'leaving');
  const stopPrograms = (): Promise<unknown> => {
    child.send({ kind: 'stopPrograms' }, () => {});
    return Promise.race([messageFrom(child, 'programsStopped'), ended]);
  };
  return {
    pid,
    startTime,
    ready,
    waiting,
    leaving,
    ended,
    stopPrograms,
    signal: (signal) => void (pid && !hasExited && sendSignal(pid, signal)),
  };
}

/** An adopted process (one that an earlier launcher started) is not our child and sends no exit event, so it is polled. */
const POLL_MS = 200;

/** The run of a process that another launcher has started and that is ready. */
export function adoptProcessRun({ pid, startTime }: ProcessIdentity, address: string | undefined): ProcessRun {
  let hasExited = false;
  const watch = async (): Promise<string> => {
    while (await isSameProcess(pid, startTime)) await delay(POLL_MS);
    hasExited = true;
    await killProcessGroup(pid, startTime);
    return 'ended by itself';
  };
  const ready = Promise.resolve(address === undefined ? {} : { address });
  return {
    pid,
    startTime,
    ready,
    waiting: ready,
    leaving: new Promise(() => {}),
    ended: watch(),
    signal: (signal) => void (!hasExited && sendSignal(pid, signal)),
  };
}

function spawnInto({ command, args, env, log, ready, runAs }: ProcessSpec): ChildProcess {
  const file = openSync(log, 'a', 0o600);
  try {
    const stdio = ['ignore' as const, file, file, ...(ready === 'message' ? ['ipc' as const] : [])];
    // A separate process group: Ctrl-C in the terminal does not reach it, and its child processes can be found.
    return spawn(command, args, { env: { ...env }, cwd: '/', detached: true, stdio, ...runAs });
  } finally {
    closeSync(file);
  }
}

function failedRun(how: string): ProcessRun {
  const ready = Promise.reject<never>(new Error(how));
  ready.catch(() => {});
  const leaving = new Promise(() => {});
  return { pid: 0, startTime: 'gone', ready, waiting: ready, leaving, ended: Promise.resolve(how), signal: () => {} };
}

function exitOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`could not be started: ${error.message}`));
    child.once('exit', (code, signal) => resolve(signal ? `was killed by ${signal}` : `ended with exit code ${code}`));
  });
}

async function readiness(spec: ProcessSpec, child: ChildProcess, ended: Promise<string>): Promise<{ address?: string }> {
  const abortWait = new AbortController();
  const { readyMsMax = READY_MS_MAX } = spec;
  const limit = setTimeout(() => abortWait.abort(new Error(`not ready after ${readyMsMax / 1000} s`)), readyMsMax);
  void ended.then((how) => abortWait.abort(new Error(how)));
  try {
    if (spec.ready === 'message') {
      const { address } = await Promise.race([messageFrom(child, 'ready'), rejection(abortWait.signal)]);
      return address === undefined ? {} : { address };
    }
    await spec.ready(abortWait.signal);
    return {};
  } catch (error) {
    throw abortWait.signal.aborted ? abortWait.signal.reason : error;
  } finally {
    clearTimeout(limit);
  }
}

function rejection(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
}

function messageFrom<K extends ProcessMessage['kind']>(child: ChildProcess, kind: K): Promise<ProcessMessage & { kind: K }> {
  return new Promise((resolve) => {
    child.on('message', (message: ProcessMessage) => {
      if (message.kind === kind) resolve(message as ProcessMessage & { kind: K });
    });
  });
}

/**
 * Stop order by a role's shutdown tier, lowest first: a process stops before those that it uses. `watching`: monitoring; `engines`: Postgres,
 * Temporal.
 */
export const STOP_TIERS = { watching: -1, work: 0, storage: 1, coordination: 2, engines: 3 } as const;
