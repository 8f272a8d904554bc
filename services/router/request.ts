/** Hides the differences between Node's HTTP/1.1 and HTTP/2 requests from the router. */
import type { IncomingMessage } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import type { Client } from './core/headers.ts';

const streamOf = (request: IncomingMessage): Http2ServerRequest['stream'] | undefined =>
  request.httpVersionMajor === 2 ? (request as unknown as Http2ServerRequest).stream : undefined;

export function hostOf({ headers }: IncomingMessage): string | undefined {
  return (headers[':authority'] as string | undefined) ?? headers.host;
}

/** A request with several Host headers must be refused (RFC 9112, section 3.2): a proxy and a server could disagree on which one counts. */
export function hasSeveralHosts({ rawHeaders }: IncomingMessage): boolean {
  let count = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) if (rawHeaders[i]!.length === 4 && rawHeaders[i]!.toLowerCase() === 'host') count++;
  return count > 1;
}

export function hasBody(request: IncomingMessage): boolean {
  const stream = streamOf(request);
  if (stream) return !stream.endAfterHeaders;
  const { headers } = request;
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';
}

export function clientOf({ socket }: IncomingMessage, host: string): Client {
  return { address: socket.remoteAddress ?? 'unknown', protocol: (socket as TLSSocket).encrypted ? 'https' : 'http', host };
}
