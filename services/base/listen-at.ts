import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { reachableHost } from './reachable-host.ts';

/** Retry interval while a new process takes over a port from an old one. Short, because clients are refused meanwhile. A try takes 0.1 ms. */
const RETRY_MS = 1;
const PORT_WAIT_MS_MAX = 10_000;

/** Listens at `host:port` and returns the address for clients. If the port is in use, rejects, or calls `onPortTaken` once and retries for 10 s. */
export async function listenAt(server: Server, listen: string, onPortTaken?: () => void): Promise<string> {
  const colon = listen.lastIndexOf(':');
  const host = listen.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  const port = Number(listen.slice(colon + 1));
  let untilMs: number | undefined;
  for (;;) {
    try {
      server.listen({ host, port });
      await once(server, 'listening');
      return `${reachableHost(host)}:${(server.address() as AddressInfo).port}`;
    } catch (error) {
      if (!onPortTaken || (error as { code?: string }).code !== 'EADDRINUSE') throw error;
      if (untilMs === undefined) onPortTaken();
      untilMs ??= performance.now() + PORT_WAIT_MS_MAX;
      if (performance.now() > untilMs) throw error;
    }
    await delay(RETRY_MS);
  }
}

/** Whether the port can be bound at `host`, by default on all interfaces. */
export function isPortFree(port: number, host?: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
