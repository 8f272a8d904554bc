import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';

/** Where an HTTP request came from. The client that a proxy names is added, but never replaces the peer, because anybody can send that header. */
export function clientAddress({ socket: { remoteAddress = '' }, headers }: IncomingMessage): string {
  const forwarded = headers['x-forwarded-for']?.toString().split(',').at(-1)?.trim();
  return forwarded && isIP(forwarded) ? `${remoteAddress} for ${forwarded}` : remoteAddress;
}
