/**
 * Runs `feitian` commands in processes that have run one before. Loading the program takes most of a command's CPU time, and tests run thousands.
 * The manual's pages, and tests that use `startFeitian`, still get a new process for each command.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import type { Ended } from '../infra/feitian.ts';

const IDLE_MAX = 6;
/** Follows the output of a command on both streams, with the exit code. */
const END_MARK = randomUUID();

/** Least recently used first. A process is reused only with the same directory and environment. */
const idle: { context: string; child: ChildProcess }[] = [];

export const idlePids = (): number[] => idle.map(({ child }) => child.pid!);

export async function runWarm(command: string, args: readonly string[], env: NodeJS.ProcessEnv, execArgv: string[]): Promise<Ended> {
  const context = JSON.stringify([process.cwd(), env]);
  const at = idle.findLastIndex((each) => each.context === context && each.child.connected);
  const program = new URL('warm-command-process.cjs', import.meta.url);
  const child =
    at >= 0
      ? idle.splice(at, 1)[0]!.child
      : fork(program, [command, END_MARK], { env, execArgv, stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
  const ended = await runIn(child, args);
  if (child.connected && idle.push({ context, child }) > IDLE_MAX) idle.shift()!.child.kill();
  return ended;
}

function runIn(child: ChildProcess, args: readonly string[]): Promise<Ended> {
  const streams = [child.stdout!, child.stderr!];
  const texts = ['', ''];
  return new Promise((resolve) => {
    const end = (code: number | null, signal: NodeJS.Signals | null): void => {
      child.off('close', end);
      for (const stream of streams) stream.removeAllListeners('data');
      resolve({ code, signal, stdout: texts[0]!.split(END_MARK)[0]!, stderr: texts[1]!.split(END_MARK)[0]! });
    };
    for (const [i, stream] of streams.entries())
      stream.setEncoding('utf8').on('data', (text: string) => {
        texts[i] += text;
        const codes = texts.map((each) => each.slice(-2 * END_MARK.length).split(END_MARK)[1]);
        if (codes.every((code) => code?.endsWith('\n'))) end(Number(codes[0]), null);
      });
    child.once('close', end).send(args);
  });
}
