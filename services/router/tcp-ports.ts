import { createServer, type Server, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../base/errors.ts';
import { listenAt } from '../base/listen-at.ts';
import type { Logger } from '../base/log.ts';
import type { ClosedPort } from '../dayu/contract.ts';
import type { Service } from './core/services.ts';
import { TCP_OPTIONS } from './forward.ts';

/** Retry delays for a port in use. Fast at first: in an upgrade the old router releases it soon, and clients are refused meanwhile. */
const FAST_RETRY_MS = 20;
const FAST_RETRIES = 500;
const SLOW_RETRY_MS = 1_000;

interface OpenPort {
  service: Service;
  readonly server: Server;
  readonly closing: AbortController;
}

export interface TcpPortsOptions {
  /** The local address to listen on. */
  host: string;
  onConnection(service: Service, socket: Socket): void;
  /** Called when a port can't be opened. `retriesEnded` resolves when the port is open after all, or no longer wanted. */
  onClosed(closed: Omit<ClosedPort, 'host'>, retriesEnded: Promise<void>): void;
  log: Logger;
}

/** The TCP ports of this router, each of which forwards to a service. */
export class TcpPorts {
  readonly #options: TcpPortsOptions;
  readonly #open = new Map<number, OpenPort>();

  constructor(options: TcpPortsOptions) {
    this.#options = options;
  }

  /** Opens these ports, and closes all others. Established connections are kept. */
  set(wanted: ReadonlyMap<number, Service>): void {
    for (const [port, { server, closing }] of this.#open) {
      if (wanted.has(port)) continue;
      closing.abort();
      server.close();
      this.#open.delete(port);
    }
    for (const [port, service] of wanted) {
      const open = this.#open.get(port);
      if (open) open.service = service;
      else this.#open.set(port, this.#start(port, service));
    }
  }

  listening(): Map<number, Service> {
    return new Map([...this.#open].filter(([, { server }]) => server.listening).map(([port, { service }]) => [port, service]));
  }

  #start(port: number, service: Service): OpenPort {
    const server = createServer(TCP_OPTIONS, (socket) => this.#options.onConnection(open.service, socket));
    const open = { service, server, closing: new AbortController() };
    void this.#listen(port, open);
    return open;
  }

  async #listen(port: number, open: OpenPort): Promise<void> {
    const { application, role } = open.service;
    const error = await this.#attempt(port, open);
    if (error === undefined) return;
    this.#options.log.warn({ port, application, role, error }, 'router.port_not_opened');
    this.#options.onClosed({ application, port, reason: messageOf(error) }, this.#listenLater(port, open));
  }

  async #listenLater(port: number, open: OpenPort): Promise<void> {
    const { signal } = open.closing;
    for (let attempts = 1; !signal.aborted; attempts++) {
      await delay(attempts < FAST_RETRIES ? FAST_RETRY_MS : SLOW_RETRY_MS, undefined, { signal }).catch(() => {});
      if (signal.aborted || (await this.#attempt(port, open)) === undefined) return;
    }
  }

  /** Tries once to open the port. @returns the error, or undefined on success */
  async #attempt(port: number, { service: { application, role }, server, closing }: OpenPort): Promise<unknown> {
    try {
      await listenAt(server, `${this.#options.host}:${port}`);
    } catch (error) {
      return error;
    }
    this.#options.log.info({ port, application, role }, 'router.port_opened');
    if (closing.signal.aborted) server.close();
    return undefined;
  }
}
