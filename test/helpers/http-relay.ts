import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Certificate } from './certificate.ts';

export interface HttpRelay extends Disposable {
  endpoint: string;
  connections: number;
  /** May change or delay a request. It is passed on unless this ends or destroys the response. */
  intercept(request: IncomingMessage, response: ServerResponse): unknown;
}

/** A reverse proxy on loopback that keeps the `Host` header, and so the signatures of S3. */
export async function startHttpRelay(target: string, certificate?: Certificate): Promise<HttpRelay> {
  async function pass(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    await relay.intercept(incoming, response);
    if (response.writableEnded || response.destroyed) return;
    const { method, url: path, headers } = incoming;
    const passed = request(target, { method, path, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(passed.on('error', () => response.destroy()));
  }
  const server = (certificate ? createTlsServer(certificate, pass) : createServer(pass)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  server.on('connection', () => relay.connections++);
  const relay: HttpRelay = {
    endpoint: `${certificate ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`,
    connections: 0,
    intercept: () => {},
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
  return relay;
}
