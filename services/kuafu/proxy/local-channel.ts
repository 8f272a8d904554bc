import type { Socket } from 'node:net';
import { systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { decodeBody } from '../codec.ts';
import { KuafuError } from '../contract.ts';
import { FRAME_KINDS, HEADER_BYTES, HELLO_LIMITS, readHeader } from '../core/frame.ts';
import { parseOpening } from '../core/proxy-opening.ts';
import { type Endpoint, parseEndpoint } from '../core/proxy-route.ts';
import type { Channels, OpenChannel } from './channels.ts';
import { GoAwayInjector, goAwayFrame } from './go-away-injector.ts';
import { pipeBothWays, type Side } from './side.ts';
import { SocketSide } from './socket-side.ts';

/** A process must name its target within this time. */
const OPENING_TIMEOUT_MS = 5_000;

/** Connects to an endpoint, and returns the byte stream (`Side`) to it. Throws KuafuError on failure. */
export type ConnectToEndpoint = (endpoint: Endpoint, signal: AbortSignal) => Promise<Side>;

/**
 * A connection from a process on this host to the host's RPC proxy, which relays it to the target that its first frame names:
 *
 *   opening --first frame--> connecting to the target --connected--> relaying
 *
 * The process can disconnect in any state. While the target is being connected, nothing more is read from the process.
 * A go-away is a frame that tells the process to finish its calls and reconnect; `GoAwayInjector` inserts one when the proxy drains.
 */
export class LocalChannel implements OpenChannel {
  goAway: GoAwayInjector | undefined;
  readonly #side: SocketSide;
  readonly #reach: ConnectToEndpoint;
  readonly #channels: Channels;
  readonly #log: Logger;
  readonly #disconnected = new AbortController();
  readonly #timeout = new AbortController();
  #head = Buffer.alloc(0);

  constructor(socket: Socket, options: { reach: ConnectToEndpoint; channels: Channels; log: Logger }) {
    this.#reach = options.reach;
    this.#channels = options.channels;
    this.#log = options.log;
    this.#side = SocketSide.accepted(socket);
    this.#channels.add(this);
    systemClock.sleep(OPENING_TIMEOUT_MS, this.#timeout.signal, { ref: false }).then(
      () => this.#refuse('no target was named in time'),
      () => {},
    );
    this.#side.closed.then(() => {
      this.#disconnected.abort();
      this.#timeout.abort();
      this.#channels.delete(this);
    });
    this.#side.start({ bytes: (chunk) => this.#handleHead(chunk), ended: () => this.#side.end(), broken: () => {} });
  }

  cut(): void {
    this.#side.break();
  }

  /** Collects bytes until the first frame is complete. */
  #handleHead(chunk: Buffer): Promise<void> | undefined {
    const head = (this.#head = Buffer.concat([this.#head, chunk]));
    if (head.length < HEADER_BYTES) return undefined;
    const header = readHeader(head, 0, HELLO_LIMITS);
    if (typeof header === 'string') return this.#refuse(header);
    const bodyEnd = HEADER_BYTES + header.bodyBytes;
    const frameEnd = bodyEnd + header.attachmentBytes;
    if (head.length < frameEnd) return undefined;
    this.#timeout.abort();
    if (header.kind !== FRAME_KINDS.hello) return this.#refuse('the first frame is no opening');
    return this.#open(head.subarray(HEADER_BYTES, bodyEnd), head.subarray(frameEnd));
  }

  async #open(opening: Buffer, rest: Buffer): Promise<void> {
    const { signal } = this.#disconnected;
    try {
      const endpoint = endpointOf(opening);
      const remote = await this.#reach(endpoint, signal);
      if (signal.aborted) return remote.break('the process went away');
      const injector = new GoAwayInjector(this.#side, { encrypted: endpoint.scheme === 'tls' });
      if (rest.length > 0) remote.write(rest);
      pipeBothWays(injector, remote);
      this.#channels.reached(this, injector);
    } catch (error) {
      if (signal.aborted) return;
      this.#log.debug({ err: error }, 'proxy.refused');
      this.#refuse(error instanceof KuafuError ? error.reason : messageOf(error));
    }
  }

  #refuse(reason: string): undefined {
    this.#timeout.abort();
    this.#side.start({ bytes: () => undefined, ended: () => {}, broken: () => {} });
    this.#side.write(goAwayFrame(reason));
    this.#side.end();
  }
}

function endpointOf(body: Buffer): Endpoint {
  const opening = parseOpening(decodeBody(body));
  if (typeof opening === 'string') throw new KuafuError('InvalidRequest', opening);
  const endpoint = parseEndpoint(opening.address);
  if (typeof endpoint === 'string') throw new KuafuError('InvalidRequest', endpoint);
  return endpoint;
}
