import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect, type TLSSocket } from 'node:tls';
import type { buildConnector, Pool } from 'undici';
import type { Instance } from './core/services.ts';

/**
 * Idle timeout of a connection, unless the instance announces its own. It is shorter than the timeouts of common servers, because a request that is
 * sent while the server closes the connection is lost if it cannot be repeated.
 */
const IDLE_MS_MAX = 1_500;
/** Short, because instances are on the local network. A dead host does not refuse connections, so its requests wait this long. */
export const CONNECT_MS_MAX = 2_000;

/** The router's HTTP connection pools, one per service instance. */
export class Pools {
  readonly #pools = new Map<Instance, Pool>();
  #loading: Promise<void> | undefined;
  #Pool: typeof Pool | undefined;
  readonly #onLeft: (instance: Instance, answered: Promise<void>) => void;

  /** `onLeft`: called when an instance is deregistered with requests in flight; `answered` resolves when they have ended. */
  constructor(onLeft: (instance: Instance, answered: Promise<void>) => void) {
    this.#onLeft = onLeft;
  }

  /** Loads the HTTP client undici lazily. It takes 20 MB, which a cluster without services saves. */
  load(): Promise<void> {
    return (this.#loading ??= import('undici').then(({ Pool }) => {
      this.#Pool = Pool;
    }));
  }

  /** The pool for an instance. `load` must have resolved. */
  to(instance: Instance): Pool {
    let pool = this.#pools.get(instance);
    if (!pool) {
      const host = instance.host.includes(':') ? `[${instance.host}]` : instance.host;
      pool = new this.#Pool!(`${instance.caFile ? 'https' : 'http'}://${host}:${instance.port}`, {
        pipelining: 1,
        keepAliveTimeout: IDLE_MS_MAX,
        connect: instance.caFile ? tlsConnector(instance, instance.caFile) : { timeout: CONNECT_MS_MAX },
        // Long polls and streams may be silent for hours. Clients decide how long they wait.
        headersTimeout: 0,
        bodyTimeout: 0,
      });
      this.#pools.set(instance, pool);
    }
    return pool;
  }

  /** Closes the pools of all instances but these, once their requests have ended. */
  keepOnly(instances: Iterable<Instance>): void {
    const kept = new Set(instances);
    for (const [instance, pool] of this.#pools) {
      if (kept.has(instance)) continue;
      this.#pools.delete(instance);
      const hasRequests = pool.stats.size > 0;
      const answered = pool.close();
      if (hasRequests) this.#onLeft(instance, answered);
    }
  }

  async destroy(): Promise<void> {
    await Promise.all([...this.#pools.values()].map((pool) => pool.destroy()));
  }
}

/** Verifies the instance's address, whereas undici would verify the request's `Host`. Reads `caFile` anew, because authorities rotate. */
function tlsConnector({ host, port }: Instance, caFile: string): buildConnector.connector {
  const open = async (): Promise<TLSSocket> => {
    const socket = connect({ host, port, ca: await readFile(caFile) }).setNoDelay();
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(CONNECT_MS_MAX) }).catch((error) => {
      socket.destroy();
      throw error;
    });
    return socket;
  };
  return (_, done) =>
    void open().then(
      (socket) => done(null, socket),
      (error) => done(error, null),
    );
}
