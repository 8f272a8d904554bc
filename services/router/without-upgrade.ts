import type { IncomingMessage, Server } from 'node:http';
import type { Upgrade } from './tunnel.ts';

/**
 * Whether the request offers an h2c upgrade, as some clients such as Java's do. A server may ignore that, but Node hands over every connection on
 * which an upgrade is offered, and does not read the body.
 */
export function isH2cUpgrade({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'h2c';
}

/** Gives the connection back to the server, which reads the request again without the offer. */
export function withoutUpgrade(server: Server, { request, socket, head }: Upgrade): void {
  const { method, url, rawHeaders } = request;
  const lines = [`${method} ${url} HTTP/1.1`];
  for (let i = 0; i < rawHeaders.length; i += 2)
    if (!/^(connection|upgrade|http2-settings)$/i.test(rawHeaders[i]!)) lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  server.emit('connection', socket);
}
