/**
 * Detects requests that wait for a frozen instance or a dead host, whose connections never close. Such an instance is deregistered within seconds.
 * But so is a healthy one whose agent cannot reach Nuwa, and that one still finishes its requests. So the router probes a deregistered instance that
 * has waiting requests, unless its agent is stopping it (`isLeaving`), when it may be too busy to respond.
 */
import { request } from 'node:http';
import type { Instance } from './core/services.ts';

/** Timeout of the probe. A server that is unresponsive for this long would also fail its health checks. */
const PROBE_MS_MAX = 3_000;

/** A request whose response has not begun. */
export interface WaitingRequest {
  /** Aborts the attempt, because the instance will not respond. Does nothing if the request cannot be repeated. */
  giveUp(): void;
}

export class FrozenDetector {
  readonly #waiting = new Map<Instance, Set<WaitingRequest>>();
  readonly #probing = new Set<Instance>();

  waitingFor(instance: Instance): Set<WaitingRequest> {
    let waiting = this.#waiting.get(instance);
    if (!waiting) this.#waiting.set(instance, (waiting = new Set()));
    return waiting;
  }

  /** Call this after instances were added or removed. `hasOthers`: whether another instance could take the requests. */
  check(registered: Iterable<Instance>, hasOthers: (instance: Instance) => boolean): void {
    const present = new Set(registered);
    for (const [instance, waiting] of this.#waiting) {
      if (present.has(instance)) continue;
      if (waiting.size === 0) this.#waiting.delete(instance);
      else if (!this.#probing.has(instance) && !instance.isLeaving && hasOthers(instance)) void this.#probe(instance, waiting);
    }
  }

  async #probe(instance: Instance, waiting: Set<WaitingRequest>): Promise<void> {
    this.#probing.add(instance);
    if (!(await isAlive(instance))) for (const each of [...waiting]) each.giveUp();
    this.#probing.delete(instance);
  }
}

/** Any response counts as alive, and so does a refused connection: a server that shuts down stops accepting but finishes its requests. */
function isAlive({ host, port }: Instance): Promise<boolean> {
  return new Promise((resolve) => {
    // `OPTIONS *` is HTTP's ping (RFC 9110, section 9.3.7).
    const probe = request({ host, port, method: 'OPTIONS', path: '*', agent: false, signal: AbortSignal.timeout(PROBE_MS_MAX) });
    probe.once('response', (response) => {
      resolve(true);
      response.destroy();
    });
    probe.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED' || error.code === 'ECONNRESET'));
    probe.end();
  });
}
