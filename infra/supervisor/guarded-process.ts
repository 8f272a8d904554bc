import { type SpawnOptions, spawn } from 'node:child_process';
import { open } from 'node:fs/promises';

/** A shell script that starts a server, and sends it `signal` when a pipe from this process closes, even because this process was killed. */
const guardScript = (signal: string): string =>
  `exec 3<&0; "$@" 3<&- & pid=$!; (read -r _ <&3; kill -${signal} $pid) & wait $pid; code=$?; kill $! 2>/dev/null; exit $code`;

export interface GuardedProcess {
  /** Exit code; null if it could not be started or was killed. */
  readonly ended: Promise<number | null>;
  stop(): Promise<void>;
}

/** Starts a server that gets `stopSignal` when this process dies. */
export async function startGuarded(
  { command, args }: { command: string; args: readonly string[] },
  { logFile, stopSignal, ...options }: { logFile: string; stopSignal: 'INT' | 'QUIT' | 'TERM' } & Pick<SpawnOptions, 'env' | 'uid' | 'gid'>,
): Promise<GuardedProcess> {
  const log = await open(logFile, 'a', 0o600);
  const guard = spawn('/bin/sh', ['-c', guardScript(stopSignal), 'sh', command, ...args], {
    stdio: ['pipe', log.fd, log.fd],
    // Ctrl-C in the terminal must reach only this process, which then stops the server.
    detached: true,
    cwd: '/',
    ...options,
  });
  guard.stdin!.on('error', () => {}); // the write fails if the shell has already exited
  const ended = new Promise<number | null>((resolve) => {
    guard.once('error', () => resolve(null));
    guard.once('exit', (code) => resolve(code));
  });
  await log.close();
  const stop = async (): Promise<void> => {
    guard.stdin!.end();
    await ended;
  };
  return { ended, stop };
}
