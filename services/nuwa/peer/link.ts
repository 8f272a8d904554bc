import type { Clock } from '../../base/clock.ts';
import { hasCode } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import type { PeerMessage } from '../core/member/types.ts';
import type { ServerId } from '../core/raft/types.ts';
import { nuwaPeerService } from '../peer-contract.ts';
import { encodeMessages, messageBytes } from './codec.ts';
import { Pipe } from './pipe.ts';

export interface LinkOptions {
  cluster: string;
  from: ServerId;
  ownAddress: string;
  to: ServerId;
  /** Whether the peer is a voter in the current configuration of this server. */
  isVoter: () => boolean;
  address: string;
  kuafu: KuafuClient;
  clock: Clock;
  log: Logger;
  /** Called each time the peer is found dead, stopped or cut off. */
  onLost: (peer: ServerId) => void;
}

/** Maximum number of parallel calls to a peer: enough to fill the connection, but few enough that a hanging peer costs little. */
const DELIVERIES_MAX = 16;
/** Maximum total size of the messages in one call. The first message is always included, whatever its size. */
const DELIVERY_BYTES_MAX = 1024 * 1024;
/** Maximum size of messages that wait for a slow peer. Further messages are dropped, which Raft can handle, as on any network. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** Raft repeats its requests sooner than this, so waiting longer for a hanging peer is useless. */
const DELIVER_TIMEOUT_MS = 3_000;
const ATTEND_TIMEOUT_MS = 600_000;
/** Delay between attempts to reach a peer that is down. This is also the maximum delay until a restarted one is noticed. */
const ATTEND_PAUSE_MS = 200;
/** Delay until another stream is opened. */
const PIPE_PAUSE_MS = 5_000;

/**
 * The connection from one Nuwa server to a peer. The messages of one event-loop turn are sent in one call (a delivery). Messages must arrive in
 * order, so that a client's requests are processed in order. So when a call fails, the messages after it are dropped, and calls are sent one at a
 * time until one succeeds.
 *
 * Once a call has succeeded, one long-lived RPC stream (`Pipe`) carries the deliveries instead. If the stream ends, calls are used again.
 *
 * To detect a lost peer at once, the link keeps a long poll open (`attend`), which the peer answers only when it stops. When the poll is answered or
 * breaks, the peer counts as lost. Without the poll, the loss would only be noticed after an election timeout.
 */
export class Link {
  readonly to: ServerId;
  readonly address: string;
  readonly #options: LinkOptions;
  readonly #peer: ServiceClient<typeof nuwaPeerService>;
  readonly #closing = new AbortController();
  #waiting: PeerMessage[] = [];
  #waitingBytes = 0;
  #deliveries = 0;
  /** Whether a call has succeeded since the last failure. */
  #up = false;
  #pipe: Pipe | undefined;
  #pipeAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: LinkOptions) {
    this.to = options.to;
    this.address = options.address;
    this.#options = options;
    this.#peer = options.kuafu.service(nuwaPeerService, options.address);
    void this.#attend();
  }

  get up(): boolean {
    return this.#up;
  }

  /** The message is sent with the next `flush`. */
  send(message: PeerMessage): void {
    const bytes = messageBytes(message);
    if (this.#waitingBytes + bytes > WAITING_BYTES_MAX && this.#waiting.length > 0) return;
    this.#waiting.push(message);
    this.#waitingBytes += bytes;
  }

  flush(): void {
    while (this.#waiting.length > 0 && this.#deliveries < (this.#up && !this.#pipe ? DELIVERIES_MAX : 1))
      void this.#deliver(this.#takeWaiting());
  }

  close(): void {
    this.#closing.abort();
    this.#dropWaiting();
  }

  #takeWaiting(): PeerMessage[] {
    const waiting = this.#waiting;
    let bytes = 0;
    let count = 0;
    while (count < waiting.length && (count === 0 || bytes < DELIVERY_BYTES_MAX)) bytes += messageBytes(waiting[count++]!);
    this.#waitingBytes -= bytes;
    this.#waiting = waiting.slice(count);
    return count === waiting.length ? waiting : waiting.slice(0, count);
  }

  async #deliver(messages: PeerMessage[]): Promise<void> {
    const [bytes, voter] = [encodeMessages(messages), this.#options.isVoter()];
    const pipe = this.#pipe;
    this.#deliveries++;
    await (pipe ? pipe.send(bytes, voter).catch(() => this.#closePipe(pipe)) : this.#call(bytes, voter));
    this.#deliveries--;
    if (this.#waiting.length > 0) this.flush();
  }

  async #call(messages: Uint8Array, voter: boolean): Promise<void> {
    const { cluster, from, to, ownAddress: address, clock } = this.#options;
    try {
      await this.#peer.deliver({ cluster, from, to, address, voter, messages }, { timeoutMs: DELIVER_TIMEOUT_MS });
    } catch (error) {
      return this.#handleFailure(error);
    }
    this.#up = true;
    if (clock.monotonicMs() >= this.#pipeAtMs) void this.#usePipe();
  }

  async #usePipe(): Promise<void> {
    const { cluster, from, to, ownAddress: address, clock } = this.#options;
    this.#pipeAtMs = Number.POSITIVE_INFINITY;
    const pipe = new Pipe(this.#peer, { cluster, from, to, address }, this.#closing.signal);
    if (await pipe.opened) [this.#pipe, this.#up] = [pipe, true];
    await pipe.ended;
    this.#closePipe(pipe);
    this.#pipeAtMs = clock.monotonicMs() + PIPE_PAUSE_MS;
  }

  /** Falls back from the stream to calls. A stream also ends when its token expires, so this does not mean that the peer is lost. */
  #closePipe(pipe: Pipe): void {
    if (this.#pipe !== pipe) return;
    this.#pipe = undefined;
    pipe.close();
    this.#dropWaiting();
  }

  #handleFailure(error: unknown): void {
    if (this.#pipe) this.#closePipe(this.#pipe);
    this.#dropWaiting();
    const wasUp = this.#up;
    this.#up = false;
    if (this.#closing.signal.aborted || !wasUp) return;
    const { to, address, log, onLost } = this.#options;
    log.info({ peer: to, address, err: error }, 'nuwa.peer.lost');
    // A peer that is only slow is handled by the election timeout.
    if (!hasCode(error, 'DeadlineExceeded')) onLost(to);
  }

  #dropWaiting(): void {
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  async #attend(): Promise<void> {
    const { cluster, from, to, clock } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await this.#peer.attend({ cluster, from, to }, { timeoutMs: ATTEND_TIMEOUT_MS, signal });
        this.#handleFailure(new Error('the peer is stopping'));
      } catch (error) {
        if (hasCode(error, 'DeadlineExceeded')) continue;
        this.#handleFailure(error);
      }
      await pause(ATTEND_PAUSE_MS, signal, { clock, ref: false });
    }
  }
}
