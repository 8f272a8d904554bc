import { chmod, lstat, unlink } from 'node:fs/promises';
import { connect as connectSocket, createServer, type Socket } from 'node:net';
import { messageOf } from '../../base/errors.ts';
import { KuafuError } from '../contract.ts';
import { parseAddressAs } from '../core/address.ts';
import type { Listener, Transport } from '../transport.ts';
import { adoptAcceptedSocket, FrameReader } from './frame-reader.ts';
import { SocketChannel } from './socket-channel.ts';
import { connectChannel, startListening } from './sockets.ts';

/** The transport over Unix domain sockets. Anyone who can open a socket file can connect, so the file is owner-only from the start. */
/** The kernel's limit (108 bytes on Linux, 104 elsewhere) minus the final NUL. A longer path would be truncated, not refused. */
const PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;

/** With `pauses`, a server stops reading from a peer that does not read its replies; a client never does. */
export const unixTransport: Transport = {
  async connect(address, signal) {
    const path = pathOf(address);
    const reader = new FrameReader();
    return connectChannel(
      address,
      signal,
      'connect',
      () => connectSocket({ path, onread: reader.onread }),
      (socket) => new SocketChannel(socket, reader, address, { pauses: false }),
    );
  },

  async listen(address, onChannel) {
    return listenAtPath(address, (accepted) => {
      const reader = new FrameReader();
      onChannel(new SocketChannel(adoptAcceptedSocket(accepted, reader), reader, address, { pauses: true }));
    });
  },
};

/** `onSocket` gets each accepted socket, paused. */
export async function listenAtPath(address: string, onSocket: (socket: Socket) => void): Promise<Listener> {
  const path = pathOf(address);
  await removeStaleSocket(path, address);
  const server = createServer({ pauseOnConnect: true }, onSocket);
  // `startListening` creates the file synchronously, so this umask makes it owner-only, like any other file created meanwhile.
  const umask = process.umask(0o077);
  let listening: ReturnType<typeof startListening>;
  try {
    listening = startListening(address, server, { path }, () => address);
  } finally {
    process.umask(umask);
  }
  const listener = await listening;
  await chmod(path, 0o600);
  return listener; // libuv removes the file on close
}

function pathOf(address: string): string {
  const { path } = parseAddressAs('unix', address);
  const bytes = Buffer.byteLength(path);
  if (bytes > PATH_BYTES_MAX)
    throw new KuafuError('InvalidRequest', `the path of ${address} has ${bytes} bytes, a socket's has at most ${PATH_BYTES_MAX}`);
  return path;
}

/** Removes the socket of a process that no longer exists. Throws if the file is not a socket, or if a server answers there. */
async function removeStaleSocket(path: string, address: string): Promise<void> {
  const refuse = (why: string, cause?: unknown): KuafuError =>
    new KuafuError('Unavailable', `cannot listen at ${address}: ${why}`, { cause });
  const found = await lstat(path).catch((error) => {
    if (hasNodeCode(error, 'ENOENT')) return undefined;
    throw refuse(messageOf(error), error);
  });
  if (!found) return;
  if (!found.isSocket()) throw refuse('the path exists and is not a socket');
  if (await isListening(path)) throw refuse('another process is already listening');
  await unlink(path).catch((error) => {
    if (!hasNodeCode(error, 'ENOENT')) throw refuse(messageOf(error), error);
  });
}

function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectSocket({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    // Only these two errors prove that nobody listens. Others, such as no permission or a full backlog, do not.
    socket.once('error', (error) => resolve(!hasNodeCode(error, 'ECONNREFUSED', 'ENOENT')));
  });
}

function hasNodeCode(error: unknown, ...codes: string[]): boolean {
  return error instanceof Error && codes.includes((error as NodeJS.ErrnoException).code ?? '');
}
