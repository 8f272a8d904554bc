/** Sessions open and close their sockets themselves, so that a driver can neither reconnect nor leave a connection behind. */
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { rootCertificates } from 'node:tls';
import { messageOf, succeeds } from '../base/errors.ts';
import { within } from '../base/within.ts';
import { ConnectionError } from './contract.ts';
import type { DatabaseUrl } from './core/database-url.ts';

export const KEEPALIVE_SECONDS = 30;
/** MariaDB looks for its client once a second while it waits for a table. */
const CLOSE_MS = 1_500;
/** A server that is sending notices a reset at once, but can't confirm it. */
const RESET_MS = 100;

/** Each value as the server's text. */
export type TextRow = Record<string, string | null>;

export const openSocket = ({ host, port }: DatabaseUrl): Socket =>
  connect({ host, port, noDelay: true, keepAlive: true, keepAliveInitialDelay: 1_000 * KEEPALIVE_SECONDS }).on('error', () => {});

/** Names the authorities explicitly, because Node's default has those of the host's variables. */
export function trustOf(url: DatabaseUrl, clusterCa: string | undefined): { rejectUnauthorized: boolean; ca?: string[] } {
  if (!url.sslMode.startsWith('verify')) return { rejectUnauthorized: false };
  return { rejectUnauthorized: true, ca: url.rootCertificates ? [url.rootCertificates] : rootCertificates.concat(clusterCa ?? []) };
}

export const lacksTls = ({ sslMode }: DatabaseUrl): ConnectionError =>
  new ConnectionError('Refused', `the server does not offer TLS, which sslmode=${sslMode} needs`);

export function networkFailure({ host, port }: DatabaseUrl, error: unknown): ConnectionError {
  if (error instanceof ConnectionError) return error;
  const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error);
  if (!/certificate/i.test(reason)) return new ConnectionError('Unavailable', `the connection to ${host}:${port} failed: ${reason}`);
  const advice = 'Use a host name that it lists, and give a private authority in sslrootcert';
  return new ConnectionError('Refused', `the certificate of ${host}:${port} is not trusted: ${reason}. ${advice}`);
}

/** Closes our side, and waits for the server's. `interrupt` ends a statement during which the server doesn't look at its socket. */
export async function closeSocket(socket: Socket, interrupt: () => Promise<unknown>): Promise<void> {
  if (socket.destroyed || socket.connecting) return void socket.destroy();
  const closed = new Promise((resolve) => socket.once('close', resolve));
  let receivedMs = Number.NEGATIVE_INFINITY;
  socket.removeAllListeners('data').on('data', () => {
    receivedMs = performance.now();
  });
  socket.end().resume();
  if (await succeeds(within(CLOSE_MS, closed))) return;
  const isSending = performance.now() - receivedMs < RESET_MS;
  if (!isSending) await succeeds(within(CLOSE_MS, Promise.all([interrupt(), closed])));
  socket.destroy();
  await delay(RESET_MS);
}
