import { once } from 'node:events';
import { connect } from 'node:net';
import type { HealthCheck } from '../contract.ts';

/** Opens a connection, ends it, and waits for the server to end it too. The kernel accepts connections for a frozen process, but does not end them. */
export const acceptsCheck = (host: string, port: number): HealthCheck => ({
  async run(signal) {
    await once(connect({ host, port, signal }).end().resume(), 'close');
    return { kind: 'up' };
  },
});
