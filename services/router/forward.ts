import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { joinSockets } from '../base/join-sockets.ts';
import type { AttemptFailure } from './attempt.ts';
import { copyCancelRequest } from './cancel-requests.ts';
import type { Instance } from './core/services.ts';
import { CONNECT_MS_MAX } from './pools.ts';

/** A dead host does not close its connections. TCP keep-alive detects that a few seconds after this idle time. */
export const TCP_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 };

/** Unlike a normal close, a reset tells the other side that data was lost. */
export const resetConnection = (socket: Socket): unknown => socket.resetAndDestroy();

/**
 * Proxies a client's TCP connection to an instance, and copies any Postgres cancel request to the `others`. Resolves when both connections have
 * ended. If the instance could not be reached, returns a connection failure (`cut`), noting that no data was sent.
 */
export async function forward(
  client: Socket,
  { host, port }: Instance,
  others: () => Iterable<Instance>,
): Promise<AttemptFailure | undefined> {
  const upstream = connect({ host, port, ...TCP_OPTIONS });
  const leave = (): unknown => upstream.destroy(new Error('the client has left'));
  client.once('close', leave);
  try {
    await once(upstream, 'connect', { signal: AbortSignal.timeout(CONNECT_MS_MAX) });
  } catch (error) {
    upstream.on('error', () => {}).destroy();
    return client.destroyed ? undefined : { kind: 'cut', sent: false, error: error as Error };
  } finally {
    client.off('close', leave);
  }
  joinSockets(client, upstream, resetConnection);
  copyCancelRequest(client, upstream, others);
  await Promise.all([client, upstream].map((side) => new Promise((resolve) => side.once('close', resolve))));
  return undefined;
}
