import type { IncomingMessage, Server } from 'node:http';
import type { Upgrade } from './tunnel.ts';

/**
 * Whether the request offers an upgrade to h2c (cleartext HTTP/2), as Java's client does. A server may ignore the offer, but Node stops parsing every
 * connection that offers an upgrade, and does not read the body.
 */
export function isH2cUpgrade({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'h2c';
}

/** Gives the connection back to the HTTP server, which parses the request again without the upgrade headers. */
export function withoutUpgrade(server: Server, { request, socket, head }: Upgrade): void {
  const { method, url, rawHeaders } = request;
  const lines = [`${method} ${url} HTTP/1.1`];
  for (let i = 0; i < rawHeaders.length; i += 2)
    if (!/^(connection|upgrade|http2-settings)$/i.test(rawHeaders[i]!)) lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  server.emit('connection', socket);
}
