import type { Server, ServerResponse } from 'node:http';
import type { ServerHttp2Session } from 'node:http2';
import { Server as NetServer, type Socket } from 'node:net';

/** Interval at which idle connections are closed during shutdown. */
const POLL_MS = 50;
/** Delay before idle connections are closed. A request already on its way is still answered, with `Connection: close`. */
const IDLE_MS = 1_000;

/** Tracks the HTTP/1.1 and HTTP/2 connections of a server, for graceful shutdown. Create it before adding other request listeners. */
export class OpenConnections {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #responses = new Set<ServerResponse>();

  constructor(server: Server) {
    this.#server = server;
    server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    server.on('session', (session: ServerHttp2Session) => {
      this.#sessions.add(session);
      session.once('close', () => this.#sessions.delete(session));
    });
    server.on('request', (_, response) => {
      this.#responses.add(response);
      response.once('close', () => this.#responses.delete(response));
      if (!server.listening) response.shouldKeepAlive = false;
    });
  }

  /** Stops accepting connections, and closes the open ones when their requests are answered, or after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    // Uses `net.Server`'s close, because that of HTTP servers would cut idle connections at once.
    const closed = new Promise((resolve) => NetServer.prototype.close.call(this.#server, resolve));
    // Tells clients to send their next request on another connection.
    for (const response of this.#responses) response.shouldKeepAlive = false;
    for (const session of this.#sessions) session.close();
    // An HTTP/2 server has no `closeIdleConnections`, so its idle connections are closed after `graceMs`.
    const idleUntilMs = performance.now() + IDLE_MS;
    const idleTimer = setInterval(() => performance.now() >= idleUntilMs && this.#server.closeIdleConnections?.(), POLL_MS);
    const graceTimer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, graceMs);
    await closed;
    clearInterval(idleTimer);
    clearTimeout(graceTimer);
  }
}
