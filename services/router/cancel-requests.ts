/**
 * A Postgres client cancels a query through a new connection, which may reach a different instance than its session did. So the router sends each
 * cancel request to all instances. The request has a secret key, and instances that do not know the key ignore it.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { findCancelRequest } from './core/cancel-request.ts';
import type { Instance } from './core/services.ts';
import { CONNECT_MS_MAX } from './pools.ts';

/** Inspects the first bytes of `client`, which is piped to `upstream`. `others`: the instances that get a copy of a cancel request. */
export function copyCancelRequest(client: Socket, upstream: Socket, others: () => Iterable<Instance>): void {
  let start = Buffer.alloc(0);
  const onData = async (chunk: Buffer): Promise<void> => {
    start = Buffer.concat([start, chunk]);
    const request = findCancelRequest(start);
    if (request === 'incomplete') return;
    client.off('data', onData);
    if (!request) return;
    // Delay closing the client's connection until all copies are sent, because the close tells the client that its next query is safe.
    upstream.unpipe(client);
    await Promise.all([...others()].map((instance) => send(request, instance)));
    upstream.pipe(client);
  };
  client.on('data', onData);
}

/** Resolves when the instance has closed the connection, or has failed. */
async function send(request: Uint8Array, { host, port }: Instance): Promise<void> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(CONNECT_MS_MAX) });
  socket.resume().write(request);
  await once(socket, 'close').catch(() => {});
}
