/** Child processes of an RDS keeper, such as Postgres. The keeper redacts their output and watches it for events. `home`: the instance's directory. */
import { spawn } from 'node:child_process';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { RdsError } from '../contract.ts';
import { type LogEvent, LogReader } from '../core/log-reader.ts';
import type { Home } from './home.ts';

export interface Child {
  readonly pid: number | undefined;
  /** The exit code, or null after a signal. */
  readonly ended: Promise<number | null>;
  signal(signal: NodeJS.Signals): void;
  /** Builds an error from the last lines of output. `what` is a prefix such as `Postgres has ended`. */
  failure(what: string): RdsError;
}

export interface Output {
  write(line: string): void;
  onEvent?(event: LogEvent): void;
}

export interface ChildContext {
  home: Home;
  output: Output;
}

const LINES_KEPT = 30;
/** How long to wait for output after the exit. The child's own children may keep the pipes open. */
const LAST_OUTPUT_MS = 200;
const ERROR_LINE = /\b(FATAL|PANIC|ERROR|error|fatal)\b/;

export function startChild({ home, output }: ChildContext, [command, ...args]: readonly string[], env: Record<string, string> = {}): Child {
  const { PATH, FEITIAN_LAUNCH_ID } = process.env;
  const child = spawn(command!, args, {
    // Some programs resolve their working directory's path and enter it again, so it must be accessible.
    cwd: home.sockets,
    env: { PATH, FEITIAN_LAUNCH_ID, HOME: home.at(''), LC_ALL: 'C', TZ: 'UTC', ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    ...home.runAs,
  });
  const lines: string[] = [];
  for (const input of [child.stdout, child.stderr]) {
    const reader = new LogReader();
    createInterface({ input }).on('line', (line) => {
      const { text, event } = reader.read(line);
      if (event) output.onEvent?.(event);
      if (text === undefined) return;
      output.write(text);
      if (lines.push(text) > LINES_KEPT) lines.shift();
    });
  }
  const ended = new Promise<number | null>((resolve) => {
    child.once('error', (error) => {
      lines.push(`error: ${error.message}`);
      resolve(null);
    });
    child.once('close', resolve);
    child.once('exit', (code) => setTimeout(() => resolve(code), LAST_OUTPUT_MS));
  });
  const failure = (what: string): RdsError => {
    const lastError = (lines.findLast((line) => ERROR_LINE.test(line)) ?? lines.at(-1))?.replace(/^.*?\[\d+\] /, '');
    return new RdsError('PostgresFailed', lastError ? `${what}: ${lastError}` : what, { details: { log: lines.join('\n') } });
  };
  return { pid: child.pid, ended, signal: (signal) => void child.kill(signal), failure };
}

/** Runs a tool to its end. Errors: PostgresFailed, the signal's reason. */
export async function runTool({ home }: ChildContext, command: readonly string[], signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const child = startChild({ home, output: { write: () => {} } }, command);
  const kill = (): void => child.signal('SIGKILL');
  signal.addEventListener('abort', kill);
  const code = await child.ended;
  signal.removeEventListener('abort', kill);
  signal.throwIfAborted();
  if (code !== 0) throw child.failure(`${basename(command[0]!)} has failed`);
}
