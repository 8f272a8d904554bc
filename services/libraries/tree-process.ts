/**
 * Works on whole installs in a child process (`trees/`). An install has tens of thousands of files. Calls for each of them would fill the node's
 * event loop and thread pool, so that it would stop answering.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';

/** The contents of a sealed directory. Parents come before their children. */
export interface Tree {
  directories: string[];
  files: [path: string, fingerprint: string][];
}

interface Operations {
  adopt(options: { stage: string; name: string }): Tree & { skipped: string[] };
  addBytecode(options: { stage: string; name: string; directory: string }): Tree['files'];
  linkWorkspace(options: { installed: string; project: string; rewritten: string[]; names: string[]; scripts: string[] }): undefined;
  pack(options: { directory: string; tree: Tree }): undefined;
  unpack(options: { directory: string; name: string }): Tree;
}

/** Settles when the process has ended. `transfer` writes or reads its archive. Errors keep their `code` and `syscall`. */
export async function inTreeProcess<Name extends keyof Operations>(
  name: Name,
  options: Parameters<Operations[Name]>[0],
  signal: AbortSignal,
  transfer?: (input: Writable, output: Readable) => Promise<void>,
): Promise<ReturnType<Operations[Name]>> {
  signal.throwIfAborted();
  const child = fork(new URL('trees/main.mjs', import.meta.url), { execArgv: [], stdio: ['pipe', 'pipe', 'inherit', 'ipc'] });
  await once(child, 'spawn');
  let answer: { value: ReturnType<Operations[Name]>; error?: { message: string } } | undefined;
  child.once('message', (message) => {
    answer = message as typeof answer;
  });
  child.send({ name, options }, () => {}); // an early exit is reported below
  const kill = (): void => void child.kill('SIGKILL');
  signal.addEventListener('abort', kill);
  const transferring = transfer?.(child.stdin!, child.stdout!);
  transferring?.catch(kill);
  await Promise.allSettled([once(child, 'close'), transferring]);
  signal.removeEventListener('abort', kill);
  signal.throwIfAborted();
  if (answer?.error) throw Object.assign(new Error(), answer.error);
  // A process that was killed from outside says nothing about its archive, so it counts as a failure of the system.
  if (!answer && !child.killed)
    throw Object.assign(new Error(`"${name}" ended with ${child.signalCode ?? `exit code ${child.exitCode}`}`), { syscall: 'wait' });
  await transferring;
  return answer!.value;
}
