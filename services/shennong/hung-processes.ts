/**
 * Detects hung processes. A hung process loses its registration like a dead one, but the kernel still accepts connections to its port, and then
 * nothing responds. So each deregistered process gets one probe request, which stays open until it responds or its port closes.
 */

import { connect, type Socket } from 'node:net';
import { hostname } from 'node:os';
import { isLoopback } from '../base/is-loopback.ts';
import type { Sample } from '../base/metrics.ts';
import { serviceInfoSchema } from '../nuwa/contract.ts';

const HUNG_AFTER_MS = 5_000;
/** TCP keep-alive, so that the probe also ends if the host is switched off. */
const KEEP_ALIVE_MS = 10_000;

type Labels = 'role' | 'node' | 'host' | 'pid';

export class HungProcesses {
  readonly #probes = new Map<Socket, { labels: Record<Labels, string>; connectedAtMs?: number }>();

  probe(registration: unknown): void {
    const { data } = serviceInfoSchema.safeParse(registration);
    if (!data || !URL.canParse(data.address)) return;
    const { hostname: address, port } = new URL(data.address);
    const { role = '', host = '' } = data.attributes;
    // Another host's loopback address would reach an unrelated process here.
    if (isLoopback(address) && host !== hostname()) return;
    const probed = { labels: { role: String(role), node: data.node ?? '', host: String(host), pid: String(data.pid ?? '') } };
    const socket = connect({
      host: address.replace(/^\[|\]$/g, ''),
      port: Number(port),
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    });
    this.#probes.set(socket, probed);
    socket.once('connect', () => this.#probes.set(socket, { ...probed, connectedAtMs: performance.now() }));
    socket.once('data', () => socket.destroy());
    socket.on('error', () => {}).once('close', () => this.#probes.delete(socket));
    socket.write('GET / HTTP/1.0\r\n\r\n');
  }

  samples(): Sample<Labels>[] {
    const hung = [...this.#probes.values()].filter(
      ({ connectedAtMs = Number.POSITIVE_INFINITY }) => performance.now() - connectedAtMs > HUNG_AFTER_MS,
    );
    return hung.map(({ labels }) => ({ labels, value: 1 }));
  }

  close(): void {
    for (const socket of this.#probes.keys()) socket.destroy();
  }
}
