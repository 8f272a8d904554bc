import { type IncomingMessage, request as requestOf, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { joinSockets } from '../base/join-sockets.ts';
import type { AttemptFailure } from './attempt.ts';
import { responseHeaders } from './core/headers.ts';
import type { Instance } from './core/services.ts';
import { CONNECT_MS_MAX } from './pools.ts';

/** An HTTP connection on which the client asked for another protocol, such as WebSocket. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  /** Bytes that the client has already sent in the new protocol. */
  readonly head: Buffer;
}

/** Forwards an upgrade request and joins both sockets. Resolves when the connection ends, or with the failure (`cut`) if no response came. */
export function tunnel(
  { request, socket, head }: Upgrade,
  { host, port }: Instance,
  { path, headers }: { path: string; headers: readonly string[] },
): Promise<AttemptFailure | undefined> {
  return new Promise((resolve) => {
    const raw = [...headers, 'connection', 'upgrade', 'upgrade', request.headers.upgrade!];
    const outgoing = requestOf({ host, port, method: request.method, path, headers: raw, agent: false, setHost: false });
    let sent = false;
    const connectTimer = setTimeout(() => outgoing.destroy(new Error('no connection')), CONNECT_MS_MAX);
    outgoing.once('close', () => clearTimeout(connectTimer));
    outgoing.once('socket', (upstream) =>
      upstream.once('connect', () => {
        clearTimeout(connectTimer);
        sent = true;
      }),
    );
    const leave = (): void => void outgoing.destroy();
    socket.once('close', leave);
    outgoing.on('error', (error) => {
      socket.off('close', leave);
      resolve(socket.destroyed ? undefined : { kind: 'cut', sent, error });
    });
    outgoing.once('upgrade', (answer, upstream, upstreamHead) => {
      socket.write(headOf(answer), 'latin1');
      if (upstreamHead.length > 0) socket.write(upstreamHead);
      if (head.length > 0) upstream.write(head);
      joinSockets(socket, upstream, (side) => side.destroy());
      upstream.once('close', () => resolve(undefined));
    });
    outgoing.once('response', (answer) => {
      // A normal response: the instance refuses the upgrade.
      const response = closingResponse({ request, socket });
      response.writeHead(answer.statusCode!, answer.statusMessage, responseHeaders(answer.headers));
      answer.pipe(response);
      answer.once('error', () => socket.destroy());
      socket.once('close', () => resolve(undefined));
    });
    outgoing.end();
  });
}

/** A normal HTTP response on a socket that Node has handed over for an upgrade. The connection closes after it. */
export function closingResponse({ request, socket }: Omit<Upgrade, 'head'>): ServerResponse {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket as Socket);
  socket.on('drain', () => response.emit('drain'));
  response.once('finish', () => socket.end());
  return response;
}

function headOf({ statusCode, statusMessage, rawHeaders }: IncomingMessage): string {
  const lines = [`HTTP/1.1 ${statusCode} ${statusMessage}`];
  for (let i = 0; i < rawHeaders.length; i += 2) lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
  return `${lines.join('\r\n')}\r\n\r\n`;
}
