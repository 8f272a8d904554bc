import { createServer, type Server, type Socket } from 'node:net';
import { listenAt } from '../../base/listen-at.ts';

interface Listener {
  port: number;
  address: string;
  server: Server;
  sockets: Set<Socket>;
}

/** The keeper's TCP listeners, one per firewall rule. Closing a listener resets its connections. */
export class Listeners {
  readonly #host: string;
  readonly #open = new Map<string, Listener>();

  constructor(host: string) {
    this.#host = host;
  }

  get(name: string): Pick<Listener, 'port' | 'address'> | undefined {
    return this.#open.get(name);
  }

  /** Opens a listener for each name, and closes all others. A connection whose handler fails is reset. Calls must not overlap. */
  async set(wanted: ReadonlyMap<string, (socket: Socket) => Promise<unknown>>): Promise<void> {
    for (const [name, { server, sockets }] of this.#open) {
      if (wanted.has(name)) continue;
      this.#open.delete(name);
      server.close();
      for (const socket of sockets) resetSocket(socket);
    }
    for (const [name, serve] of wanted) {
      if (this.#open.has(name)) continue;
      const sockets = new Set<Socket>();
      const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
        sockets.add(socket.on('error', () => {}).once('close', () => sockets.delete(socket)));
        serve(socket).catch(() => resetSocket(socket));
      });
      const address = await listenAt(server, `${this.#host}:0`);
      this.#open.set(name, { port: Number(address.slice(address.lastIndexOf(':') + 1)), address, server, sockets });
    }
  }
}

/** Unlike a normal close, a TCP reset tells the peer that the data is incomplete. */
export const resetSocket = (socket: Socket): unknown => socket.destroyed || socket.resetAndDestroy();
