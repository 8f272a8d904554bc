/** The runner's handle on the process that calls a user's function for all attempts of a task, or on the fork server that starts these (services/fuxi/functions/python/forks.py). */

import { createInterface } from 'node:readline';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../base/errors.ts';
import { FUXI_CODES, FuxiError } from '../contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import type { CommandProcess, Exit } from '../runner/command/command-process.ts';
import { STDERR_TAIL_BYTES, withStandardError } from '../runner/failures.ts';
import { killLeftoverProcesses } from '../runner/isolation/end-leftovers.ts';
import { ownPids } from '../runner/isolation/guard.ts';
import type { FunctionInput } from './function-input.ts';
import type { CallAnswer, CallFailure, CallRequest, CallResult, ForkRequest, Step } from './function-messages.ts';

/** A long line keeps this many characters of its beginning, and of its end, where a headline has the file and line. */
const LINE_KEPT = { start: 800, end: 200 };

export type Ending = Pick<CallRequest, 'file' | 'waitMsMax'> & Pick<CallResult, 'unfinished'>;

/** The exit code with which Python's process ends when it is told to (services/fuxi/functions/python/forks.py). */
const TASK_ENDED = 93;

export interface CallOptions {
  request: CallRequest;
  /** By their names, with `input`. */
  inputs: Record<string, FunctionInput>;
  log: AttemptLog;
  awaitTurn?(): Promise<void>;
}

export class FunctionProcess {
  readonly #child: CommandProcess;
  readonly #answers: AsyncIterator<string>;
  /** Resolves when the process has ended. A process that could not start has the exit code of a missing command. */
  readonly #exited: Promise<Exit>;
  #hasEnded = false;
  #canFork = false;
  #isCalling = false;
  /** The log of the running attempt. What the process prints between attempts is dropped. */
  #log: AttemptLog | undefined;

  constructor(child: CommandProcess, log: AttemptLog) {
    this.#child = child;
    this.#log = log;
    ownPids.add(child.pid!);
    this.#answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    child.stdin!.on('error', () => {}); // The exit status explains a closed pipe.
    child.stderr.on('data', (bytes: Buffer) => this.#log?.write(bytes));
    this.#exited = child.exited.catch((error) => {
      this.#log?.write(Buffer.from(`${messageOf(error)}\n`));
      return { exitCode: 127, signal: null };
    });
    // Processes that the function has forked may keep the pipe open.
    void this.#exited.then(async () => {
      this.#hasEnded = true;
      ownPids.delete(child.pid!);
      await readPendingOutput();
      child.stdout.push(null);
    });
  }

  /** Whether the process of the task has ended, or was told to. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Whether the process waits for a request. It doesn't if the input of its last call could not be read. */
  get isIdle(): boolean {
    return !this.#hasEnded && !this.#isCalling;
  }

  /** Whether the process of the task has ended normally, and its fork server can start another. */
  get canFork(): boolean {
    return this.#canFork;
  }

  /** Sends the request, or one of its steps. */
  async call({ request, inputs, log, awaitTurn }: CallOptions, step?: Step): Promise<CallResult> {
    this.#log = log;
    try {
      this.#isCalling = true;
      let answer = await this.#ask(step ?? request);
      while (answer?.kind === 'next' || answer?.kind === 'turn') {
        const reply = answer.kind === 'turn' ? await awaitTurn?.() : (await inputs[answer.table ?? 'input']?.pieces.next())?.value;
        answer = await this.#ask(reply ?? null);
      }
      this.#isCalling = false;
      const exit = answer ? undefined : await this.#exited;
      await readPendingOutput();
      if (!answer) throw crashFailure(exit!, log.tail, request.file);
      this.#hasEnded ||= answer.kind === 'exited' || (answer.kind === 'failed' && answer.isEnding === true);
      if (answer.kind === 'exited') throw crashFailure(answer, log.tail, request.file);
      if (answer.kind === 'failed') throw callFailure(answer, log);
      return answer as CallResult;
    } finally {
      if (!request.hasSteps || step?.step === 'finish') this.#log = undefined;
    }
  }

  /** Lets the task's process end as its language does. Errors: those of a call, if the end fails or takes longer than `waitMsMax`. */
  async end({ file, waitMsMax, unfinished }: Ending, log: AttemptLog): Promise<void> {
    this.#log = log;
    this.#hasEnded = true;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<undefined>((resolve) => {
      timer = setTimeout(() => resolve(undefined), waitMsMax);
    });
    const failures: CallFailure[] = [];
    const exit = await Promise.race([this.#askToEnd(failures), late]);
    clearTimeout(timer);
    await readPendingOutput();
    this.#log = undefined;
    const [failure] = failures.map((each) => callFailure({ ...each, headline: `${each.headline}, while the process was ending` }, log));
    if (failure) throw failure;
    if (!exit) throw hangFailure(waitMsMax, unfinished);
    if (exit.exitCode !== 0 && exit.exitCode !== TASK_ENDED) throw crashFailure(exit, log.tail, file);
    this.#canFork = exit.canFork ?? false;
  }

  async #askToEnd(failures: CallFailure[]): Promise<Exit & { canFork?: boolean }> {
    let answer = await this.#ask({ kind: 'end' });
    for (; answer?.kind === 'failed'; answer = await this.#nextAnswer()) failures.push(answer);
    return answer?.kind === 'exited' ? answer : this.#exited;
  }

  /** @returns false if the task needs a new interpreter */
  async fork(request: ForkRequest): Promise<boolean> {
    this.#canFork = false;
    this.#hasEnded = (await this.#ask(request))?.kind !== 'forked';
    return !this.#hasEnded;
  }

  /** Outside a sandbox: kills what the function has started. */
  killLeftovers(tmpDirectory: string): void {
    killLeftoverProcesses(this.#child.pid!, Number.POSITIVE_INFINITY, `FEITIAN_TMPDIR=${tmpDirectory}`);
  }

  /** Outside a sandbox: kills the process itself. */
  async kill(): Promise<void> {
    this.#child.kill();
    await this.#exited;
  }

  #ask(message: unknown): Promise<CallAnswer | undefined> {
    this.#child.stdin!.write(`${JSON.stringify(message)}\n`);
    return this.#nextAnswer();
  }

  async #nextAnswer(): Promise<CallAnswer | undefined> {
    const { done, value } = await this.#answers.next();
    return done ? undefined : JSON.parse(value);
  }
}

/** Waits until the event loop has polled the pipes once more, and so has read what the process wrote before its last answer. */
async function readPendingOutput(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

function callFailure({ code, headline, stack = '', isOutOfMemory, retryAfter }: CallFailure, log: AttemptLog): FuxiError {
  log.write(Buffer.from(`${stack.trimEnd() || headline}\n`));
  // Texts are masked before they are cut, because a part of a secret would not be recognized.
  const first = shortenLine(log.mask.text(headline));
  const lines = log.mask.text(stack).split('\n').map(shortenLine).join('\n');
  const rest = lines.length > STDERR_TAIL_BYTES ? lines.slice(-STDERR_TAIL_BYTES).replace(/^.*/, '…') : lines;
  const details = { ...(isOutOfMemory && { isOutOfMemory }), ...(retryAfter && { retryAfter: log.mask.text(retryAfter) }) };
  return new FuxiError(FUXI_CODES.includes(code) ? code : 'ProgramFailed', `${first}\n${rest}`.trimEnd(), { details });
}

function hangFailure(waitMs: number, unfinished: readonly string[]): FuxiError {
  const held = unfinished.length > 0 ? `; it has ${unfinished.join(', ')}` : '';
  const advice = 'finish that work in the function, or give the task a "timeout" to wait longer';
  return new FuxiError(
    'ProgramFailed',
    `the function has returned, but its process did not end within ${waitMs / 1_000} s${held}; ${advice}`,
  );
}

function shortenLine(line: string): string {
  const { start, end } = LINE_KEPT;
  if (line.length <= start + end) return line;
  // The cuts may have left halves of surrogate pairs.
  return `${line.slice(0, start)}…${line.slice(-end)}`.replace(/\p{Surrogate}/gu, '');
}

function crashFailure({ exitCode, signal }: Exit, tail: string, file: string): FuxiError {
  if (/JavaScript heap out of memory/.test(tail))
    return new FuxiError('ProgramFailed', 'the function ran out of memory; raise "resources.memoryMiB", or let it take batches', {
      details: { isOutOfMemory: true },
    });
  if ((exitCode === 126 || exitCode === 127) && /^(feitian: |spawn )/m.test(tail))
    return withStandardError('ProgramNotFound', 'the interpreter of the function could not be started', tail);
  const how = signal ? `was killed by ${signal}` : `ended with exit code ${exitCode}`;
  // Python's fault handler prints the stack, innermost frame first.
  const stack = tail.slice(Math.max(0, tail.lastIndexOf('Fatal Python error')));
  const frame = [...stack.matchAll(/^ {2}File "(.*)", line (\d+) in (.*)$/gm)].find(([, path]) => path!.endsWith(`/${file}`));
  const summary = `the function's process ${how}`;
  if (!frame) return withStandardError('ProgramFailed', summary, tail, signal ? { signal } : { exitCode });
  const userFrames = stack.replace(/^ {2}File "[^"]*\/_feitian\/.*/ms, '').trimEnd();
  return new FuxiError('ProgramFailed', `${summary} (${file}:${frame[2]}, in ${frame[3]})\n${userFrames}`, { details: { signal } });
}
