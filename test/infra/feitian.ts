import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { runWarm } from '../helpers/warm-command.ts';

export const COMMAND = fileURLToPath(new URL('../../infra/bin/feitian.mjs', import.meta.url));

/** A command ends before V8's optimising compiler pays off, which takes a sixth of its CPU time. The processes of a cluster don't inherit this. */
export const NODE_FLAG = '--no-opt';

export interface Ended {
  code: number | null;
  signal: NodeJS.Signals | null;
  stdout: string;
  stderr: string;
}

/** The `feitian` command as a process of its own. */
export function startFeitian(
  args: readonly string[],
  env: Record<string, string | undefined> = {},
): { child: ChildProcess; ended: Promise<Ended>; said(pattern: RegExp): Promise<void> } {
  const child = spawn(process.execPath, [...(args[0] === 'run' ? [] : [NODE_FLAG]), COMMAND, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, NO_COLOR: '1', ...env },
  });
  const output = { stdout: '', stderr: '' };
  const listeners = new Set<() => void>();
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] += text;
      for (const listener of listeners) listener();
    });
  }
  const ended = new Promise<Ended>((resolve) => child.once('close', (code, signal) => resolve({ code, signal, ...output })));
  const said = (pattern: RegExp) =>
    new Promise<void>((resolve, reject) => {
      const look = () => pattern.test(output.stdout + output.stderr) && resolve();
      listeners.add(look);
      look();
      void ended.then(({ stdout, stderr }) => reject(new Error(`it ended without saying ${pattern}:\n${stdout}${stderr}`)));
    });
  return { child, ended, said };
}

/** These start or stop processes that outlive the command. */
const COLD_VERBS = new Set(['up', 'down', 'run', 'restore', 'upgrade', 'demo', 'init', 'join', 'agent', 'backup']);

export function feitian(args: readonly string[], env: Record<string, string | undefined> = {}): Promise<Ended> {
  const whole: NodeJS.ProcessEnv = { ...process.env, NO_COLOR: '1', ...env };
  const isWarm = whole.VITEST && whole.FEITIAN_BUILD && !args.some((word) => COLD_VERBS.has(word));
  return isWarm ? runWarm(COMMAND, args, whole, [NODE_FLAG]) : startFeitian(args, env).ended;
}
