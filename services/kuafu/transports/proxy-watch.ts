import { connect as connectSocket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { Channel, Detour } from '../transport.ts';

/**
 * Monitors this host's RPC proxy, which relays connections to other hosts. If the proxy is not running, connections to it are refused at once. If it
 * hangs, the kernel still accepts connections for it, and the only sign is that nothing is received.
 *
 * The proxy is bypassed when it stays silent while a direct connection works, or when it does not answer a ping. Connections are then direct, and now
 * and then one of them triggers a background ping. Once the proxy answers a ping, it is used again.
 *
 * Channels through the proxy have a direct fallback (`detour`): if their peer is silent, the client connects directly, and the proxy is pinged to
 * find out whether it is the cause.
 */
/** How long to wait for the proxy before also connecting directly. The local proxy waits 1 s for a remote proxy; a whole connect may take 3 s. */
export const PROXY_WAIT_MS = 1_500;
/** How often a proxy that was hanging is pinged. */
const PING_INTERVAL_MS = 5_000;

/** The two ways to connect to one target: through the proxy, or directly. */
export interface Routes {
  /** Resolves when the other end has responded. Rejects with ProxyAbsent if there is no proxy; any other error is final. */
  through(signal: AbortSignal): Promise<Channel & { detour?: Detour | undefined }>;
  direct(signal: AbortSignal): Promise<Channel>;
}

export class ProxyAbsent extends Error {}

export class ProxyWatch {
  readonly #path: string;
  /** The ping: an opening frame that a proxy answers at once. */
  readonly #pingFrame: Uint8Array;
  readonly #clock: Clock;
  readonly #log: Logger;
  #absent = false;
  #bypassed = false;
  #pingAtMs = 0;
  #pinging = false;

  constructor(path: string, ping: Uint8Array, { clock, log }: { clock: Clock; log: Logger }) {
    this.#path = path;
    this.#pingFrame = ping;
    this.#clock = clock;
    this.#log = log;
  }

  /** Connects through the proxy, or directly if the proxy is down, hangs, or hung recently. */
  async connect({ through, direct: connectDirect }: Routes, signal: AbortSignal): Promise<Channel> {
    if (this.#bypassed) {
      this.#maybePing();
      return connectDirect(signal);
    }
    const proxyAttempt = new AbortController();
    const directAttempt = new AbortController();
    const waitTimer = new AbortController();
    const abort = (): void => {
      proxyAttempt.abort(signal.reason);
      directAttempt.abort(signal.reason);
    };
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
    let direct: Promise<Channel> | undefined;
    try {
      const proxied = through(proxyAttempt.signal).then((channel) => {
        this.#absent = false;
        channel.detour = this.#detour(connectDirect);
        return channel;
      });
      const timedOut = this.#clock.sleep(PROXY_WAIT_MS, waitTimer.signal, { ref: false }).then(
        () => undefined,
        () => new Promise<never>(() => {}), // the race is already decided
      );
      const channelInTime = await Promise.race([proxied, timedOut]);
      if (channelInTime) return channelInTime;
      direct = connectDirect(directAttempt.signal).then((channel) => {
        this.#becomeSilent();
        return channel;
      });
      const channel = await firstOf(proxied, direct);
      discard(channel.viaProxy ? directAttempt : proxyAttempt, channel.viaProxy ? direct : proxied);
      return channel.channel;
    } catch (error) {
      if (!(error instanceof ProxyAbsent)) {
        if (direct) discard(directAttempt, direct);
        throw error;
      }
      if (!this.#absent) this.#log.warn({ proxy: this.#path, reason: error.message }, 'kuafu.proxy.absent');
      this.#absent = true;
      return direct ?? connectDirect(signal);
    } finally {
      waitTimer.abort();
      signal.removeEventListener('abort', abort);
    }
  }

  #detour(connectDirect: Routes['direct']): Detour {
    const wanted = (): boolean => this.#bypassed;
    return {
      get wanted() {
        return wanted();
      },
      connect: (signal) => {
        if (!this.#bypassed && !this.#pinging) this.#ping();
        else this.#maybePing();
        return connectDirect(signal);
      },
    };
  }

  #becomeSilent(): void {
    if (this.#bypassed) return;
    this.#bypassed = true;
    this.#log.warn({ proxy: this.#path }, 'kuafu.proxy.silent');
    if (!this.#pinging) this.#ping();
  }

  #maybePing(): void {
    if (this.#clock.monotonicMs() >= this.#pingAtMs) this.#ping();
  }

  /** Pings the proxy in the background, with at most one ping at a time. */
  #ping(): void {
    this.#pingAtMs = Number.POSITIVE_INFINITY;
    this.#pinging = true;
    const socket = connectSocket({ path: this.#path }).unref();
    const settled = new AbortController();
    const settle = (answered: boolean, silent = false): void => {
      if (settled.signal.aborted) return;
      settled.abort();
      socket.destroy();
      this.#pingAtMs = this.#clock.monotonicMs() + PING_INTERVAL_MS;
      this.#pinging = false;
      if (!answered) return silent ? this.#becomeSilent() : undefined;
      if (!this.#bypassed) return;
      this.#bypassed = false;
      this.#log.info({ proxy: this.#path }, 'kuafu.proxy.back');
    };
    socket.on('error', (error) => this.#log.debug({ proxy: this.#path, reason: messageOf(error) }, 'kuafu.proxy.asked'));
    socket.once('close', () => settle(false));
    socket.once('data', () => settle(true));
    socket.write(this.#pingFrame);
    this.#clock.sleep(PROXY_WAIT_MS, settled.signal, { ref: false }).then(
      () => settle(false, true),
      () => {},
    );
  }
}

function discard(controller: AbortController, attempt: Promise<Channel>): void {
  controller.abort(new Error('another way was there first'));
  // If the losing attempt has connected too, close its channel.
  attempt.then(
    (channel) => channel.close('another way was there first'),
    () => {},
  );
}

/** Returns the connection that is ready first. A refusal by the proxy is final; if the direct attempt fails, this waits for the proxy. */
async function firstOf(proxied: Promise<Channel>, direct: Promise<Channel>): Promise<{ channel: Channel; viaProxy: boolean }> {
  const one = proxied.then((channel) => ({ channel, viaProxy: true }));
  const other = direct.then((channel) => ({ channel, viaProxy: false }));
  return Promise.race([one, other.catch(() => one)]);
}
