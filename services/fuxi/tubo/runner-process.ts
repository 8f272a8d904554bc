/**
 * Tubo's handle on a runner: the process that runs a container's attempts, one at a time. It leads a process group, which is killed as a whole. Its
 * stdout and stderr go to a pipe (`PrintedPipe`) that the runner drains into the attempt's log; Tubo does so if the runner is blocked or dead.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { messageOf } from '../../base/errors.ts';
import { processStartTime, sendSignal } from '../../base/process.ts';
import { Slots } from '../../base/slots.ts';
import { within } from '../../base/within.ts';
import { createMask } from '../../secrets/client.ts';
import type { AttemptResult } from '../batch-contract.ts';
import { FuxiError } from '../contract.ts';
import type { Rest } from '../files-contract.ts';
import type { ReportedTable } from '../progress-contract.ts';
import { STDERR_TAIL_BYTES, withStandardError } from '../runner/failures.ts';
import type { AttemptAssignment, AttemptIdentity, EndTask, IdentityRenewal, Reusable, RunnerMessage } from '../runner/messages.ts';
import { type Answer, progressMsMax, type Question, type Stopping } from '../runner/messages.ts';
import type { WaitCause } from '../wait-contract.ts';
import { addToLog, PrintedPipe } from './printed-pipe.ts';

/** A runner normally starts in well under a second. On a host without free memory it may never start. */
const START_TIMEOUT_MS = 30_000;
/** Share of the container's memory for V8's heap. Buffers are outside this heap. */
const HEAP_SHARE = 0.5;
const HEAP_MIB_MIN = 64;
/**
 * From this container size on, V8's incremental marking is turned off. With marking, V8 runs a full GC after each 15 MiB of buffers, which takes a
 * fifth of a sort's time. Without, it does so after 64 MiB, which a small container can't spare, and which could get a sandboxed one killed.
 */
const NO_MARKING_MIB_MIN = 256;
/** After a runner has died, how long to wait for the other processes of its group to end. */
const GROUP_ENDS_MS = 1_000;

/** If a runner's progress report is this late, it is blocked, and is not draining its output pipe either. */
const SILENT_MS = 2_500;
const DRAIN_INTERVAL_MS = 100;

/** A runner that takes longer than this to end a task is replaced. It gives a function's process 10 s to end. */
const END_TASK_MS = 12_000;

/** Spawning blocks the event loop. Dozens of starts at once can block it for so long that the node's session in Nuwa expires, with all its containers. */
const starts = new Slots(availableParallelism());

export interface RunnerOptions {
  /** The container's directory. The runner's working directory is `work/` in it. */
  directory: string;
  env: Record<string, string>;
  memoryMiB: number;
  /** Set if the runner is sandboxed, and so is killed if it uses too much memory. */
  isSandboxed?: boolean;
  /** A command prefix that execs the runner. */
  prefix?: readonly string[];
}

interface RunningAttempt {
  order: AttemptAssignment;
  startedAtMs: number;
  onProgress: (progress: { bytesIn: number; recordsIn: number }) => void;
  resolve: (result: AttemptResult | undefined) => void;
}

export class RunnerProcess {
  readonly pid: number;
  readonly exited: Promise<void>;
  /** Whether the working directory was restored after the last attempt. */
  isTidy = false;
  /** Whether the runner must not be reused for another task. */
  isSpent = false;
  /** Gives a message if the kernel has killed the runner for using too much memory. */
  whyKilled: () => string | undefined = () => undefined;
  /** Called when the running attempt leaves units to others. */
  onRest: (rest: Rest) => void = () => {};
  onTables: (tables: ReportedTable[]) => void = () => {};
  onWait: (cause: WaitCause | undefined) => void = () => {};
  onQuestion: (question: Question) => Promise<void> = async () => {};
  readonly #child: ChildProcess;
  #onStopping: (() => void) | undefined;
  #ended = false;
  #pending: RunningAttempt | undefined;
  #onTaskEnded: ((reusable: Reusable) => void) | undefined;
  readonly #printed: PrintedPipe;
  #lastMessageAtMs = 0;
  #copying: Promise<void> | undefined;
  /** The tail of the output that Tubo has read from the pipe, for failure messages. */
  #outputTail: Buffer = Buffer.alloc(0);
  #exceeded: ExceededLimit | undefined;
  /** Masks the secrets of the last attempt in what Tubo reads from the pipe. */
  #mask = createMask([]).stream();

  private constructor(child: ChildProcess, printed: PrintedPipe) {
    this.#child = child;
    this.pid = child.pid!;
    this.#printed = printed;
    child.on('message', (message: RunnerMessage) => this.#handle(message));
    // 'close' comes after 'exit', once the guard (a watchdog shell in the group) has ended too, unless an escaped process holds its pipe open.
    const ended = new Promise<void>((resolve) =>
      child.once('exit', () => {
        this.#ended = true;
        sendSignal(-this.pid, 'SIGKILL'); // kill the rest of the group
        const timer = setTimeout(resolve, GROUP_ENDS_MS);
        child.once('close', () => {
          clearTimeout(timer);
          resolve();
        });
      }),
    );
    this.exited = ended.then(async () => {
      await this.#copying;
      // Read only once, which covers the pipe's capacity: a process that left the group could keep writing forever.
      await this.#copyNext(this.#pending?.order.logFile);
      await printed.close();
    });
    void this.exited.then(() => this.#fail());
  }

  static async start(options: RunnerOptions): Promise<RunnerProcess> {
    await starts.take(1);
    return RunnerProcess.#spawn(options).finally(() => starts.release(1));
  }

  static async #spawn({ directory, env, memoryMiB, isSandboxed, prefix = [] }: RunnerOptions): Promise<RunnerProcess> {
    const heapMiB = Math.max(HEAP_MIB_MIN, Math.floor(memoryMiB * HEAP_SHARE));
    const printed = await PrintedPipe.create(join(directory, 'printed'));
    const flags = [`--max-old-space-size=${heapMiB}`, '--zero-fill-buffers'];
    if (!isSandboxed && memoryMiB >= NO_MARKING_MIB_MIN) flags.push('--no-incremental-marking');
    const [program, ...args] = [...prefix, process.execPath, ...flags, ...runnerArguments()];
    const child = spawn(program!, args, {
      cwd: join(directory, 'work'),
      env,
      stdio: ['ignore', printed.input.fd, printed.input.fd, 'ipc', 'pipe', printed.output.fd], // see GUARD_FD and PRINTED_FD
      detached: true,
      serialization: 'json',
    });
    await once(child, 'spawn').catch(async (cause) => {
      await printed.close();
      throw new FuxiError('NodeLost', `a container's process could not be started: ${cause.message}`, { cause });
    });
    const ready = new Promise<void>((resolve) => child.once('message', () => resolve()));
    const runner = new RunnerProcess(child, printed);
    child.stdio[4]?.on('error', () => {}); // the pipe to the guard; ignore errors, because no data is sent
    const startTime = await processStartTime(runner.pid);
    if (startTime !== undefined) await writeFile(join(directory, 'pid'), JSON.stringify({ pid: runner.pid, startTime }));
    const starting = Promise.race([ready.then(() => 'ready'), runner.exited.then(() => 'ended')]);
    const outcome = await within(START_TIMEOUT_MS, starting).catch(() => 'late');
    if (outcome === 'ready') return runner;
    await runner.kill();
    const summary =
      outcome === 'late'
        ? `a container's process was not ready after ${START_TIMEOUT_MS} ms`
        : "a container's process ended while it was starting";
    throw withStandardError('NodeLost', summary, runner.#outputTail.toString());
  }

  get alive(): boolean {
    return !this.#ended;
  }

  /** Runs one attempt. Also resolves if the process dies during the attempt. @returns undefined if the attempt needs a new runner */
  run(assignment: AttemptAssignment, onProgress: RunningAttempt['onProgress']): Promise<AttemptResult | undefined> {
    return new Promise((resolve) => {
      const drain = (): void => {
        const untilSilentMs = this.#lastMessageAtMs + progressMsMax(assignment.program) + SILENT_MS - performance.now();
        if (untilSilentMs <= 0) this.#copying ??= this.#copyPrinted(assignment).finally(() => (this.#copying = undefined));
        draining = setTimeout(drain, Math.max(DRAIN_INTERVAL_MS, untilSilentMs));
      };
      let draining = setTimeout(drain, SILENT_MS);
      const settle = (result: AttemptResult | undefined): void => {
        clearTimeout(draining);
        resolve(result);
      };
      this.#lastMessageAtMs = performance.now();
      this.#pending = { order: assignment, startedAtMs: this.#lastMessageAtMs, onProgress, resolve: settle };
      this.isTidy = false;
      this.#mask = createMask(assignment.masked ?? []).stream();
      this.#outputTail = Buffer.alloc(0);
      if (this.#ended) void this.exited.then(() => this.#fail());
      // Ignore send errors: if the process has ended, `exited` reports it.
      this.#child.send(assignment, () => {});
    });
  }

  /** Call before the runner gets another task. */
  async endTask(): Promise<Reusable> {
    const timer = setTimeout(() => this.#onTaskEnded?.('nothing'), END_TASK_MS);
    const reusable = await new Promise<Reusable>((resolve) => {
      this.#onTaskEnded = resolve;
      this.#child.send({ kind: 'endTask' } satisfies EndTask, () => {});
    });
    clearTimeout(timer);
    return reusable;
  }

  /** Drains the pipe of a runner that is busy or waits for a child, so that the child is not blocked and its output is logged. */
  async #copyPrinted({ logFile }: AttemptAssignment): Promise<void> {
    while (!this.#ended && performance.now() - this.#lastMessageAtMs > SILENT_MS) if (!(await this.#copyNext(logFile))) return;
  }

  /** Copies one read of the output pipe to the log. @returns false if there is nothing to copy */
  async #copyNext(logFile?: string): Promise<boolean> {
    const read = await this.#printed.read();
    const bytes = Buffer.concat([this.#mask.push(read), ...(this.#ended ? [this.#mask.end()] : [])]);
    this.#outputTail = Buffer.concat([this.#outputTail, bytes]).subarray(-STDERR_TAIL_BYTES);
    if (logFile !== undefined) await addToLog(logFile, bytes).catch(() => {}); // the failure message still includes the tail
    return read.length > 0;
  }

  /** Resolves when the runner will save nothing more that its program returns. */
  announceStop(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStopping = resolve;
      void this.exited.then(resolve);
      this.#child.send({ kind: 'stopping' } satisfies Stopping, () => {});
    });
  }

  /** Sends a renewed identity for the running attempt. */
  renew(identity: AttemptIdentity): void {
    const message: IdentityRenewal = { kind: 'identity', identity };
    this.#child.send(message, () => {});
  }

  /** Kills the process group; resolves when the runner has exited. `exceeded` becomes the failure of a running attempt. */
  async kill(exceeded?: ExceededLimit): Promise<void> {
    this.#exceeded ??= exceeded;
    if (!this.#ended) sendSignal(-this.pid, 'SIGKILL');
    await this.exited;
  }

  #handle(message: RunnerMessage): void {
    this.#lastMessageAtMs = performance.now();
    if (message.kind === 'progress') this.#pending?.onProgress(message);
    else if (message.kind === 'taskEnded') this.#onTaskEnded?.(message.reusable);
    else if (message.kind === 'rest') this.onRest(message.rest);
    else if (message.kind === 'tables') this.onTables(message.tables);
    else if (message.kind === 'wait') this.onWait(message.cause);
    else if (message.kind === 'question') void this.#answer(message.question);
    else if (message.kind === 'stopping') this.#onStopping?.();
    else if (message.kind === 'unfit') this.#settle(undefined);
    else if (message.kind === 'result') {
      this.isSpent = message.isSpent ?? true;
      this.isTidy = message.isTidy ?? false;
      this.#settle(message.result);
    }
  }

  async #answer(question: Question): Promise<void> {
    const error = await this.onQuestion(question).then(() => undefined, messageOf);
    this.#child.send({ kind: 'answer', question, error } satisfies Answer, () => {});
  }

  #settle(result: AttemptResult | undefined): void {
    const pending = this.#pending;
    this.#pending = undefined;
    pending?.resolve(result);
  }

  /** Fails the running attempt, because the process has ended. */
  #fail(): void {
    this.#onTaskEnded?.('nothing');
    if (!this.#pending) return;
    const { order: assignment, startedAtMs, resolve } = this.#pending;
    this.#pending = undefined;
    const { code, reason: message, details } = this.#whyEnded(assignment);
    const ms = Math.round(performance.now() - startedAtMs);
    const { instance, attempt } = assignment;
    resolve({ instance, attempt, ok: false, ms, code, message, ...(details.isOutOfMemory ? { isOutOfMemory: true } : {}) });
  }

  #whyEnded({ resources }: AttemptAssignment): FuxiError {
    const { exitCode, signalCode } = this.#child;
    const { reason, isOutOfMemory } = this.#exceeded ?? { reason: signalCode && this.whyKilled(), isOutOfMemory: true };
    if (reason) return new FuxiError('ProgramFailed', `the program was killed: ${reason}`, { details: { isOutOfMemory } });
    // V8 reports a full heap only by this text and an abort. A sandbox's launcher may turn the signal into an exit code.
    if ((signalCode || exitCode! > 128) && this.#outputTail.includes('JavaScript heap out of memory')) {
      const message = `the module needs more memory than half of "resources.memoryMiB", which is ${resources.memoryMiB}; give the task more`;
      return new FuxiError('ProgramFailed', message, { details: { isOutOfMemory: true } });
    }
    const how = signalCode
      ? `the container's process was killed by ${signalCode}`
      : `the program ended its process with exit code ${exitCode}`;
    return withStandardError('ProgramFailed', how, this.#outputTail.toString());
  }
}

interface ExceededLimit {
  reason: string;
  isOutOfMemory: boolean | undefined;
}

/** Node's arguments for the runner, with absolute paths. The compiled runner of a build starts twice as fast as the source through tsx. */
function runnerArguments(): string[] {
  const build = process.env.FEITIAN_BUILD;
  if (build) return [join(build, 'runner.js')];
  const tsx = createRequire(import.meta.url).resolve('tsx/esm');
  return ['--import', pathToFileURL(tsx).href, fileURLToPath(new URL('../../../infra/runner.ts', import.meta.url))];
}
