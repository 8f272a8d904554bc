import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { json } from 'node:stream/consumers';
import type { ConnectionOptions } from 'node:tls';
import type { HealthCheck } from '../contract.ts';

/** Asks Patroni whether its Postgres is the primary. `readTls` is called for each connection, because certificates are renewed. */
export const patroniCheck = (host: string, port: number, readTls: () => ConnectionOptions): HealthCheck => ({
  async run(signal) {
    const request = get({ ...readTls(), host, port, path: '/primary', agent: false, signal }).on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const { role, timeline } = (await json(response)) as { role?: string; timeline?: number };
    // A standby holds the leader lock a moment before it is promoted.
    return response.statusCode === 200 && role !== 'replica' ? { kind: 'up', timeline } : { kind: 'standby' };
  },
});
