import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { reachableHost } from './reachable-host.ts';

/** The process before closes its port as soon as it is told to stop. Meanwhile clients are refused, so look often: an attempt takes 0.1 ms. */
const LOOK_MS = 1;
const PORT_MS_MAX = 10_000;

/**
 * Listens at `host:port`. With `onPortTaken`, waits up to 10 s for a port that is in use, and calls it once when that begins.
 * @returns the address for clients. Rejects if the port is in use
 */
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
      untilMs ??= performance.now() + PORT_MS_MAX;
      if (performance.now() > untilMs) throw error;
    }
    await delay(LOOK_MS);
  }
}

/** At every address of this machine. */
export function isPortFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, () => server.close(() => resolve(true)));
  });
}
