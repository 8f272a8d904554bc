/** A balancer in a command's own process, which leads its Temporal clients and workers to a gate that works. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { Balancer } from '../../services/balancer/balancer.ts';
import type { HealthCheck } from '../../services/balancer/contract.ts';
import { listenAt } from '../../services/base/listen-at.ts';
import { silentLogger } from '../../services/base/log.ts';
import { HEALTH_ROUTE } from './gate-contract.ts';

const addresses = new Map<string, Promise<string>>();

/** @returns the balancer's address. It lasts as long as the process, but does not keep that running. */
export function balanceGates(hosts: readonly string[], port: number): Promise<string> {
  const key = `${hosts}:${port}`;
  if (!addresses.has(key)) {
    const balancer = new Balancer({
      port,
      policy: 'any',
      createCheck: (host) => gateCheck(host, port),
      isEmbedded: true,
      log: silentLogger,
    });
    balancer.setHosts(hosts);
    addresses.set(key, listenAt(balancer.listener, '127.0.0.1:0'));
  }
  return addresses.get(key)!;
}

const gateCheck = (host: string, port: number): HealthCheck => ({
  async run(signal) {
    // The check sends no secret. The client verifies the certificate on its own connection, and so can say what is wrong with it.
    const request = get({ host, port, path: HEALTH_ROUTE, agent: false, rejectUnauthorized: false, signal }).on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    // A laptop may still reach a host that is cut off from the others.
    if (response.resume().statusCode !== 200) throw Object.assign(new Error('the gate is cut off'), { code: 'ENETUNREACH' });
    return { kind: 'up' };
  },
});
