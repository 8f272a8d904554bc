import { type Clock, systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { type KuafuClient, KuafuError } from '../contract.ts';
import { formatAddress } from '../core/address.ts';
import { type Endpoint, type RemoteProxy, routeOf } from '../core/proxy-route.ts';
import { kuafuProxyService } from '../proxy-contract.ts';
import type { Side } from './side.ts';
import { SocketSide } from './socket-side.ts';
import { StreamSide } from './stream-side.ts';

/** If the remote proxy has not reached the process within this time, it is bypassed. A caller's own timeout is 3 s. */
const REACH_TIMEOUT_MS = 1_000;
/** How long a remote proxy is bypassed after it failed. The next connection after that tries it again. */
const AVOID_MS = 1_000;

export interface DialerOptions {
  /** Names and IP addresses of this host. */
  own: ReadonlySet<string>;
  /** The currently known proxies of other hosts, by host name. */
  others: () => ReadonlyMap<string, RemoteProxy>;
  /** The client that holds one connection to each other proxy. */
  kuafu: KuafuClient;
  log: Logger;
  clock?: Clock;
}

/**
 * The outgoing half of a host's RPC proxy. Connects to a target process through the proxy of the target's host, over one connection that all channels
 * (proxied connections) to that host share. If that proxy fails, it connects directly, at the cost of one more connection.
 */
export class Dialer {
  readonly #options: DialerOptions;
  readonly #clock: Clock;
  /** Until when each failed proxy is bypassed, by address. */
  readonly #avoidedUntilMs = new Map<string, number>();

  constructor(options: DialerOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
  }

  /** Returns the byte stream (`Side`) to the endpoint. Throws KuafuError if nothing listens there, or if the remote proxy refuses to open it. */
  async reach(endpoint: Endpoint, signal: AbortSignal): Promise<Side> {
    const { own, others, log } = this.#options;
    const route = routeOf(endpoint, own, others());
    if (route.kind === 'proxy' && this.#isUsable(route.address)) {
      try {
        return await this.#through(route.address, endpoint, signal);
      } catch (error) {
        if (signal.aborted || isFinal(error)) throw error;
        this.#avoidedUntilMs.set(route.address, this.#clock.monotonicMs() + AVOID_MS);
        log.warn({ machine: route.node, proxy: route.address, reason: messageOf(error) }, 'proxy.gone_around');
      }
    }
    return connectDirectly(endpoint, signal);
  }

  #isUsable(address: string): boolean {
    const untilMs = this.#avoidedUntilMs.get(address);
    if (untilMs === undefined) return true;
    if (untilMs > this.#clock.monotonicMs()) return false;
    this.#avoidedUntilMs.delete(address);
    return true;
  }

  async #through(proxy: string, { scheme, host, port }: Endpoint, signal: AbortSignal): Promise<Side> {
    const address = formatAddress(scheme, host, port);
    const timeout = new AbortController();
    const call = this.#options.kuafu.service(kuafuProxyService, proxy).open({ address });
    // The first message means that the process was reached. If the stream ends before it, its reply has the reason.
    const messages = call[Symbol.asyncIterator]();
    const giveUp = (): void => call.cancel(signal.aborted ? signal.reason : new Error(`no answer in ${REACH_TIMEOUT_MS} ms`));
    signal.addEventListener('abort', giveUp);
    this.#clock.sleep(REACH_TIMEOUT_MS, timeout.signal, { ref: false }).then(giveUp, () => {});
    try {
      const first = await messages.next();
      if (first.done) {
        await call.reply;
        throw new KuafuError('Unavailable', 'the far proxy ended the channel');
      }
    } finally {
      timeout.abort();
      signal.removeEventListener('abort', giveUp);
    }
    return new StreamSide({
      messages: { [Symbol.asyncIterator]: () => messages },
      send: (chunk) => call.send(undefined, chunk),
      end: () => call.end(),
      break: (reason) => call.cancel(new Error(reason)),
    });
  }
}

export async function connectDirectly({ host, port }: Endpoint, signal: AbortSignal): Promise<SocketSide> {
  try {
    return await SocketSide.connected({ host, port }, signal);
  } catch (error) {
    throw new KuafuError('Unavailable', `nobody answers at ${host}:${port}: ${messageOf(error)}`, {
      cause: error,
      details: { target: true },
    });
  }
}

/** Whether the error concerns the target and not the remote proxy, so that a direct connection would not help. */
function isFinal(error: unknown): boolean {
  return error instanceof KuafuError && error.details.target === true;
}
