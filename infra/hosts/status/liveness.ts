/**
 * The liveness probe of a host's processes. Each listens on a unix socket that is named by its pid, and closes every connection. The kernel accepts
 * connections for a hung process too, but nothing closes them. This needs neither Nuwa nor the agent that started the process.
 */
import { mkdirSync, openSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { tryOr } from '../../../services/base/errors.ts';

/** Returns a short path of the directory with the sockets, because the path of a socket must fit into 108 bytes. */
export function openSocketDirectory(dir: string): string {
  const directory = join(dir, 'liveness');
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return `/proc/self/fd/${openSync(directory, 'r')}`;
}

/** Also removes the sockets of processes that have ended. */
export async function answerLivenessProbes(dir: string): Promise<void> {
  const sockets = openSocketDirectory(dir);
  for (const name of readdirSync(sockets))
    if (name === `${process.pid}` || !tryOr(() => process.kill(Number(name), 0), false)) rmSync(join(sockets, name), { force: true });
  const server = createServer((socket) => socket.destroy()).unref();
  await new Promise<void>((resolve, reject) => server.on('error', reject).listen(join(sockets, `${process.pid}`), resolve));
}

/** False for a process without a socket, which is never killed on suspicion. */
export function isSilent(sockets: string, pid: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(join(sockets, `${pid}`)).resume();
    // If this process has stalled, the answer may be waiting: the event loop reads it before it runs immediates.
    socket.setTimeout(timeoutMs, () =>
      setImmediate(() => {
        resolve(!socket.readableEnded);
        socket.destroy();
      }),
    );
    // EAGAIN: the backlog is full.
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EAGAIN')).on('end', () => resolve(false));
  });
}
