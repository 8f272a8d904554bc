/**
 * Finds processes that hang. Such a process loses its registration, as a dead one does. But the system still accepts connections to its port, and then nothing
 * answers. So each process that leaves the list gets one request, which stays open until it answers or its port closes.
 */
import { connect, type Socket } from 'node:net';
import { hostname } from 'node:os';
import type { Sample } from '../base/metrics.ts';
import { serviceInfoSchema } from '../nuwa/contract.ts';

const SILENT_MS = 5_000;
/** So that the connection also ends with a machine that is switched off. */
const KEEP_ALIVE_MS = 10_000;

type Labels = 'role' | 'node' | 'host' | 'pid';

export class HungProcesses {
  readonly #asked = new Map<Socket, { labels: Record<Labels, string>; connectedAtMs?: number }>();

  /** `registration`: of a process that has left the list. */
  ask(registration: unknown): void {
    const { data } = serviceInfoSchema.safeParse(registration);
    if (!data || !URL.canParse(data.address)) return;
    const { hostname: address, port } = new URL(data.address);
    const { role = '', host = '' } = data.attributes;
    // Such an address of another machine would lead to a stranger here.
    if (/^(127\.|\[::1\]|localhost$)/.test(address) && host !== hostname()) return;
    const asked = { labels: { role: String(role), node: data.node ?? '', host: String(host), pid: String(data.pid ?? '') } };
    const socket = connect({
      host: address.replace(/^\[|\]$/g, ''),
      port: Number(port),
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    });
    this.#asked.set(socket, asked);
    socket.once('connect', () => this.#asked.set(socket, { ...asked, connectedAtMs: performance.now() }));
    socket.once('data', () => socket.destroy());
    socket.on('error', () => {}).once('close', () => this.#asked.delete(socket));
    socket.write('GET / HTTP/1.0\r\n\r\n');
  }

  samples(): Sample<Labels>[] {
    const silent = [...this.#asked.values()].filter(
      ({ connectedAtMs = Number.POSITIVE_INFINITY }) => performance.now() - connectedAtMs > SILENT_MS,
    );
    return silent.map(({ labels }) => ({ labels, value: 1 }));
  }

  close(): void {
    for (const socket of this.#asked.keys()) socket.destroy();
  }
}
