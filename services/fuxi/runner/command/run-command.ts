/**
 * Runs a command as a child process in the same process group. Records go to its standard input, its standard output to `onOutput`, and its
 * standard error to the attempt's log. Both directions have backpressure.
 *
 * A command may end without reading all its input. Success means that it exits with code 0 and closes its output. Background processes that it leaves are
 * then killed.
 */
import type { Readable, Writable } from 'node:stream';
import { FuxiError } from '../../contract.ts';
import type { AttemptLog } from '../attempt-log.ts';
import { withStandardError } from '../failures.ts';
import { killLeftoverProcesses } from '../isolation/end-leftovers.ts';
import { type SandboxOptions, sandboxed } from '../isolation/sandbox.ts';
import type { RunnerSandbox } from '../messages.ts';
import { type Exit, spawnCommand } from './command-process.ts';
import { whyCommandNotFound, whyNotStarted } from './explain-start.ts';
import type { ForkServer } from './fork-server.ts';

/** If the command has exited but its output is still open, the attempt fails after this long without a byte. */
const OUTPUT_OPEN_MS = 10_000;
/** How long to wait for standard error after the exit. The pipe stays open longer only if a process has left the process group. */
const STDERR_DRAIN_MS = 500;

/** The error that `setpriv`, or the shell in an image, prints if the program is missing or not executable. */
const NOT_STARTED = /^(setpriv: failed to execute |feitian: (line )?\d+: exec: )/m;

export interface CommandOptions {
  command: string[];
  directory: string;
  env: Record<string, string>;
  /** Undefined: standard input is empty. */
  input: AsyncIterable<Uint8Array> | Iterable<Uint8Array> | undefined;
  onOutput: (bytes: Buffer) => Promise<void> | void;
  log: AttemptLog;
  /** Set if the command runs in a sandbox. */
  sandbox?: RunnerSandbox & Omit<SandboxOptions, 'workDirectory'>;
  /** The fork server, which starts commands faster than Node does. */
  forkServer?: ForkServer | undefined;
}

export async function runCommand({ command, directory, env, input, onOutput, log, sandbox, forkServer }: CommandOptions): Promise<void> {
  const start = sandbox ? sandboxed(command, sandbox, { ...sandbox, workDirectory: directory }) : { command, options: {}, env: {} };
  const [file] = command;
  const startedAtMs = performance.now();
  const commandStart = { command: start.command, directory, env: { ...env, ...start.env }, hasInput: input !== undefined };
  const child = forkServer ? await forkServer.start(commandStart, start.options, sandbox?.uid) : spawnCommand(commandStart, start.options);
  const exited = child.exited.catch(async (error) => Promise.reject(await whyNotStarted(start.command[0]!, directory, error)));
  child.stderr.on('data', (bytes: Buffer) => log.write(bytes));
  const stderrClosed = new Promise((resolve) => child.stderr.once('close', resolve));

  const killAndThrow = (error: unknown): never => {
    child.kill();
    throw error;
  };
  const fed = input && child.stdin ? feed(child.stdin, input).catch(killAndThrow) : undefined;
  const drained = drain(child.stdout, exited, onOutput).catch(killAndThrow);
  const [exit, ...streams] = await Promise.allSettled([exited, fed, drained]);
  if (exit.status === 'rejected') throw exit.reason;
  killLeftoverProcesses(child.pid!, performance.now() - startedAtMs);
  const timer = setTimeout(() => child.stderr.destroy(), STDERR_DRAIN_MS);
  await stderrClosed;
  clearTimeout(timer);

  for (const side of streams) if (side.status === 'rejected') throw side.reason;
  const { exitCode, signal } = exit.value;
  if (exitCode === 0) return;
  const notStarted = sandbox !== undefined && NOT_STARTED.test(log.tail);
  if (notStarted && sandbox.image && !file!.startsWith(`${directory}/`))
    throw new FuxiError('ProgramNotFound', `there is no command "${file}" in the image, or its interpreter is missing there`);
  if (notStarted)
    throw await whyNotStarted(
      file!,
      directory,
      Object.assign(new Error('no such program'), { code: exitCode === 127 ? 'ENOENT' : 'EACCES' }),
    );
  const notFoundReason = exitCode === 126 || exitCode === 127 ? await whyCommandNotFound(file!, directory) : undefined;
  if (notFoundReason) throw new FuxiError('ProgramNotFound', notFoundReason);
  const how = signal ? `killed by ${signal}` : `exit code ${exitCode}`;
  const details = signal ? { signal, hasNoErrorText: true } : { exitCode, hasNoErrorText: log.tail.trim() === '' };
  throw withStandardError('ProgramFailed', how, log.tail, details, log.tailOf('stdout'));
}

/** Reads the command's output to its end. Gives up if a background process keeps it open after the command has exited. */
async function drain(stdout: Readable, exited: Promise<Exit>, onOutput: CommandOptions['onOutput']): Promise<void> {
  let exit: Exit | undefined;
  let timer: NodeJS.Timeout | undefined;
  let exitedAtMs = 0;
  let busy = false;
  let givenUp = false;
  const awaitMore = (): void => {
    if (!exit || busy) return;
    timer = setTimeout(
      () => {
        givenUp = true;
        stdout.destroy();
      },
      // The last output of a failed command may be its error.
      exit.exitCode === 0 ? OUTPUT_OPEN_MS : Math.max(0, exitedAtMs + STDERR_DRAIN_MS - performance.now()),
    );
  };
  exited.then(
    (how) => {
      exit = how;
      exitedAtMs = performance.now();
      awaitMore();
    },
    () => {},
  );
  try {
    for await (const bytes of stdout) {
      clearTimeout(timer);
      busy = true;
      await onOutput(bytes);
      busy = false;
      awaitMore();
    }
  } catch (error) {
    if (!givenUp) throw error;
  } finally {
    clearTimeout(timer);
    busy = true;
  }
  if (givenUp && exit?.exitCode === 0)
    throw new FuxiError(
      'ProgramFailed',
      'the command ended, but a process that it started still has its output open; wait for that process in the command, or start it with "> /dev/null"',
    );
}

/** Writes the input as fast as the command reads it. Ends without an error if the command closes its input or exits. */
async function feed(stdin: Writable, input: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
  let closed = false;
  let wake = (): void => {};
  // EPIPE, or the pipe closes because the command exited: it needs no more input.
  stdin.on('error', () => {});
  stdin.on('close', () => {
    closed = true;
    wake();
  });
  stdin.on('drain', () => wake());
  for await (const bytes of input) {
    if (closed) return;
    if (stdin.write(bytes)) continue;
    await new Promise<void>((resolve) => {
      wake = resolve;
      if (closed) resolve();
    });
  }
  if (!closed) stdin.end();
}
