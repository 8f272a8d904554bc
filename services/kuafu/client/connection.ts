import { messageOf } from '../../base/errors.ts';
import type { Alarm, AlarmItem } from '../alarm.ts';
import { decodeBody, encodeBody, goAwayReason } from '../codec.ts';
import { KuafuError } from '../contract.ts';
import { FLAGS, FRAME_KINDS, FRAME_LIMITS, type Frame } from '../core/frame.ts';
import { readChallenge } from '../core/identify.ts';
import { helloProblem, MAGIC, VERSION, WINDOW_BYTES, windowOf } from '../core/messages.ts';
import type { UnsentBudget } from '../core/unsent.ts';
import type { Identity } from '../guard-contract.ts';
import { SendThrottle } from '../streams/send-throttle.ts';
import type { Channel, ChannelEvents, Detour, OutgoingFrame } from '../transport.ts';
import { Slots } from './slots.ts';

/** The caller's side of a call that was sent. Exactly one of `onReply`, `onFailure` and `broken` is called, once. */
export interface PendingCall {
  onReply(frame: Frame): void;
  /** An error frame arrived. */
  onFailure(frame: Frame): void;
  broken(reason: string): void;
  /** The number (slot) under which the server knows the caller's credentials on this connection; see `slotOf`. */
  readonly slot: number;
  /**
   * Called when the peer has been unresponsive for a while, to retry the call elsewhere or over another connection. The peer may still answer, so
   * calls that must not run twice do not have this method.
   */
  silent?(reason: string): void;
  /** Another instance of the service could answer the call. */
  readonly othersLeft?: boolean;
  /** A long poll or similar call, which needs only rare pings; see `CallOptions.patient`. */
  readonly patient?: boolean;
  /** Called when a stream's data or flow-control credit arrived. Returns a description of the error if the frame is invalid. */
  streamed?(frame: Frame): string | undefined;
}

/**
 * Keepalive. TCP alone needs minutes to notice that a host has lost power, so a connection with pending replies is checked periodically, and pinged
 * if nothing has arrived since the last check. The peer is *silent* while nothing arrives.
 * - `silenceMs`: the interval between checks; configurable. After twice this much silence, the connection and all its calls count as broken.
 * - CHECK_MS_QUICK: a shorter interval, used while there are *movable* calls: those that another instance could answer or that could bypass a proxy.
 * - FAILOVER_AFTER_MS: after this much silence, movable calls are retried elsewhere, and a direct connection is tried. Garbage collection or a busy
 *   CPU blocks an event loop for a few hundred milliseconds; after a longer stall such a call runs twice, which is allowed.
 * While all pending calls are `patient` and the peer responded before the last check, the next check comes after SILENCE_MS_DEFAULT.
 * A check adds at most one interval to the silent time, however late it runs: if this process was suspended, the peer was not silent.
 */
export const SILENCE_MS_DEFAULT = 5_000;
const CHECK_MS_QUICK = 1_000;
const FAILOVER_AFTER_MS = 3_000;
const NOTHING = Buffer.alloc(0);

/**
 * The client side of one connection, which all calls to an address share. It is `greeting` until the server's hello, then `open`. After a go-away
 * frame it is `leaving`: it accepts no new calls, and closes after the last reply. If the channel breaks in any state, the connection is closed and
 * all pending calls fail. The channel calls the methods of `ChannelEvents`; the alarm, a shared timer, calls `due` at `atMs`.
 */
export class ClientConnection implements ChannelEvents, AlarmItem {
  readonly #channel: Channel;
  readonly #alarm: Alarm;
  readonly #nowMs: () => number;
  readonly #onClosed: () => void;
  /** Called at each check that finds the peer silent or the proxy hung. */
  readonly #onSilent: () => void;
  readonly #silenceMs: number;
  /** The connection was closed because nothing arrived, not even a reply to a ping. */
  silent = false;
  readonly #pending = new Map<number, PendingCall>();
  #state: 'greeting' | 'open' | 'leaving' | 'closed' = 'greeting';
  #lastId = 0;
  /** Initial flow-control window of each stream, from the server's hello. */
  windowBytes = 0;
  #handshake!: { resolve: () => void; reject: (error: Error) => void };
  /** The credentials that were sent on this connection. Undefined if the server does not authenticate callers. */
  #slots: Slots | undefined;
  #leavingReason: string | undefined;
  /**
   * Keepalive state: the time of the next check, whether one is scheduled, its interval, the bytes received at the last check, and how long nothing
   * has arrived.
   */
  atMs = 0;
  #checkScheduled = false;
  #checkMs = 0;
  #receivedBytesSeen = 0;
  #silentMs = 0;
  /** Number of pending calls that could move to another instance or to a direct connection. */
  #movableCalls = 0;
  /** Number of pending calls without the `patient` option. While there are none, the connection is "resting": it is checked less often. */
  #urgentCalls = 0;
  #isResting = false;

  /** Backpressure for the messages of this connection's streams. */
  readonly throttle: SendThrottle;
  readonly #unsent: UnsentBudget;

  get #deadAfterMs(): number {
    return 2 * this.#silenceMs;
  }

  constructor(options: {
    channel: Channel;
    unsent: UnsentBudget;
    alarm: Alarm;
    nowMs: () => number;
    onClosed: () => void;
    onSilent?: () => void;
    silenceMs?: number;
  }) {
    const { channel, unsent, alarm, nowMs, onClosed, onSilent = () => {}, silenceMs = SILENCE_MS_DEFAULT } = options;
    this.#channel = channel;
    this.#unsent = unsent;
    this.throttle = new SendThrottle(channel, unsent);
    this.#alarm = alarm;
    this.#nowMs = nowMs;
    this.#onClosed = onClosed;
    this.#onSilent = onSilent;
    this.#silenceMs = silenceMs;
  }

  get open(): boolean {
    return this.#state === 'open';
  }

  /** False once the peer has been silent for FAILOVER_AFTER_MS. */
  get responsive(): boolean {
    return this.#silentMs < FAILOVER_AFTER_MS;
  }

  /** A direct route to the peer; set only if a proxy carries this connection. */
  get detour(): Detour | undefined {
    return this.#channel.detour;
  }

  /** Retires this connection in favour of a better one to the same peer. Idempotent calls are retried there; the rest may still be answered here. */
  leave(reason: string): void {
    if (this.#state !== 'open') return;
    this.#state = 'leaving';
    for (const call of [...this.#pending.values()]) call.silent?.(reason);
    this.#maybeIdle();
  }

  /** Resolves when both sides have sent their hello. */
  handshake(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#handshake = { resolve, reject };
      this.#channel.send({
        kind: FRAME_KINDS.hello,
        id: 0,
        body: encodeBody({ magic: MAGIC, version: VERSION, windowBytes: WINDOW_BYTES }),
      });
      this.#channel.start(this, { unsent: this.#unsent });
    });
  }

  /** Returns the credential slot for a call as this identity. Call it immediately before sending, because an idle slot can be reassigned. */
  slotOf(identity: Identity | undefined): number {
    return identity && this.#slots ? this.#slots.slotOf(identity, this.#nowMs()) : 0;
  }

  /** Records that the server rejected the credentials in this slot. */
  slotRefused(slot: number): void {
    this.#slots?.refused(slot, this.#nowMs());
  }

  /** Sends the request; returns its id, with which it can be cancelled. */
  call(pending: PendingCall, flags: number, body: Uint8Array, attachment: Parameters<Channel['send']>[0]['attachment']): number {
    const id = this.#newId();
    if (!pending.patient) this.#urgentCalls++;
    if (this.#pending.size === 0) this.#becomeBusy();
    if (this.#isResting && this.#urgentCalls > 0) {
      this.#alarm.remove(this);
      this.#scheduleCheck();
    }
    this.#pending.set(id, pending);
    if (this.#isMovable(pending) && this.#movableCalls++ === 0 && this.#checkMs > CHECK_MS_QUICK) this.#checkSooner();
    this.#channel.send({ kind: FRAME_KINDS.request, flags, number: pending.slot, id, body, attachment });
    return id;
  }

  /** Sends a further frame of a running call. */
  send(frame: OutgoingFrame): void {
    this.#channel.send(frame);
  }

  /** Cancels a call whose caller no longer waits. A late reply is dropped. */
  cancel(id: number): void {
    const pending = this.#pending.get(id);
    if (!pending) return;
    this.#forget(id, pending);
    // For a stream, only some of its frames may have been withdrawn, so the server must be told in any case.
    if (!this.#channel.withdraw(id) || pending.streamed) this.#channel.send({ kind: FRAME_KINDS.cancel, id, body: NOTHING });
    this.#maybeIdle();
  }

  close(reason?: string): void {
    this.#channel.close(reason);
  }

  frame(frame: Frame): void {
    switch (frame.kind) {
      case FRAME_KINDS.reply:
      case FRAME_KINDS.error: {
        if (this.#state === 'greeting') return this.onProtocolViolation('the first frame is not a hello');
        const pending = this.#pending.get(frame.id);
        if (!pending) return; // cancelled in the meantime
        this.#forget(frame.id, pending);
        if (frame.kind === FRAME_KINDS.reply) pending.onReply(frame);
        else pending.onFailure(frame);
        return this.#maybeIdle();
      }
      case FRAME_KINDS.data:
      case FRAME_KINDS.credit:
        return this.#handleStreamed(frame);
      case FRAME_KINDS.hello:
        return this.#handleHello(frame);
      case FRAME_KINDS.ping:
        return this.#channel.send({ kind: FRAME_KINDS.pong, id: frame.id, body: NOTHING });
      case FRAME_KINDS.goAway:
        return this.#handleGoAway(frame);
      case FRAME_KINDS.pong:
        return;
      default:
        return this.onProtocolViolation(`a frame of kind ${frame.kind} from a server`);
    }
  }

  onProtocolViolation(problem: string): void {
    this.#channel.send({ kind: FRAME_KINDS.goAway, id: 0, body: encodeBody({ reason: problem }) });
    this.#channel.close(problem);
  }

  onDrain(): void {
    this.throttle.flush();
  }

  onClose(reason: string): void {
    if (this.#state === 'closed') return;
    const why = this.#leavingReason ?? reason;
    this.#state = 'closed';
    this.#handshake.reject(new KuafuError('Unavailable', `${this.#channel.peer}: ${why}`));
    if (this.#checkScheduled) this.#alarm.remove(this);
    this.#checkScheduled = false;
    this.#onClosed();
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    [this.#movableCalls, this.#urgentCalls, this.#isResting] = [0, 0, false];
    for (const call of pending) call.broken(why);
  }

  /** Checks whether the peer still responds. */
  due(): void {
    this.#checkScheduled = this.#isResting = false;
    const received = this.#channel.receivedBytes !== this.#receivedBytesSeen;
    this.#silentMs = received ? 0 : this.#silentMs + this.#checkMs;
    if (this.#state === 'closed') return;
    // A silent peer is pinged until it responds or is declared dead, even with no calls pending.
    if (this.#pending.size === 0 && this.responsive) return;
    if (this.#silentMs >= this.#deadAfterMs) {
      this.silent = true;
      return this.#channel.close(`the peer has been silent for ${this.#deadAfterMs / 1000} s`);
    }
    if (!received) this.#channel.send({ kind: FRAME_KINDS.ping, id: 0, body: NOTHING });
    if (!this.responsive) {
      for (const call of [...this.#pending.values()])
        if (call.othersLeft) call.silent?.(`the peer has been silent for ${FAILOVER_AFTER_MS / 1000} s`);
    }
    if (!received && (!this.responsive || this.detour?.wanted)) this.#onSilent();
    this.#scheduleCheck();
  }

  #isMovable({ silent, othersLeft, patient }: PendingCall): boolean {
    return !patient && silent !== undefined && (othersLeft === true || this.detour !== undefined);
  }

  #handleStreamed(frame: Frame): void {
    const pending = this.#pending.get(frame.id);
    if (!pending) return; // cancelled in the meantime
    const problem = pending.streamed ? pending.streamed(frame) : `a frame of kind ${frame.kind} for a call that is no stream`;
    if (problem !== undefined) this.onProtocolViolation(problem);
  }

  #handleHello(frame: Frame): void {
    if (this.#state !== 'greeting') return this.onProtocolViolation('a second hello');
    let problem: string | undefined;
    let challenge: ReturnType<typeof readChallenge>;
    try {
      const hello = decodeBody(frame.body);
      problem = helloProblem(hello);
      challenge = problem === undefined ? readChallenge(hello) : undefined;
      if (problem === undefined) this.windowBytes = windowOf(hello)!;
    } catch (error) {
      problem = messageOf(error);
    }
    if (typeof challenge === 'string') problem = challenge;
    else if (challenge) this.#slots = this.#newSlots(challenge);
    if (problem !== undefined) return this.onProtocolViolation(problem);
    this.#channel.setLimits(FRAME_LIMITS);
    this.#channel.setReferenced(false);
    this.#state = 'open';
    this.#handshake.resolve();
  }

  #newSlots(challenge: { cluster: string; nonce: Uint8Array }): Slots {
    const { binding } = this.#channel;
    // Credentials are sent with high priority, so that no call overtakes them.
    const send = (slot: number, body: Uint8Array): void =>
      this.#channel.send({ kind: FRAME_KINDS.identify, flags: FLAGS.high, id: slot, body });
    const inUse = (): Set<number> => new Set([...this.#pending.values()].map((pending) => pending.slot));
    return new Slots(binding ? { ...challenge, binding } : challenge, send, inUse);
  }

  #handleGoAway(frame: Frame): void {
    this.#leavingReason = `told to go away: ${goAwayReason(frame)}`;
    if (this.#state === 'open') this.#state = 'leaving';
    this.#onClosed(); // new calls use a new connection
    this.#maybeIdle();
  }

  #becomeBusy(): void {
    this.#channel.setReferenced(true);
    if (this.#checkScheduled) return;
    this.#silentMs = 0;
    this.#scheduleCheck();
  }

  #forget(id: number, pending: PendingCall): void {
    this.#pending.delete(id);
    if (!pending.patient) this.#urgentCalls--;
    if (this.#isMovable(pending)) this.#movableCalls--;
  }

  #maybeIdle(): void {
    if (this.#pending.size > 0) return;
    if (this.#state === 'leaving') this.#channel.close();
    else if (this.#state === 'open') this.#channel.setReferenced(false);
  }

  #scheduleCheck(): void {
    this.#checkScheduled = true;
    this.#receivedBytesSeen = this.#channel.receivedBytes;
    this.#checkMs = Math.min(
      this.#movableCalls > 0 ? CHECK_MS_QUICK : Number.POSITIVE_INFINITY,
      this.#silenceMs,
      this.#deadAfterMs - this.#silentMs,
    );
    this.#isResting = this.#urgentCalls === 0 && this.#silentMs === 0;
    this.atMs = this.#nowMs() + Math.max(this.#checkMs, this.#isResting ? SILENCE_MS_DEFAULT : 0);
    this.#alarm.add(this);
  }

  #checkSooner(): void {
    const soonMs = this.#nowMs() + CHECK_MS_QUICK;
    if (!this.#checkScheduled || this.atMs <= soonMs) return;
    this.#alarm.remove(this);
    this.#checkMs = CHECK_MS_QUICK;
    this.atMs = soonMs;
    this.#alarm.add(this);
  }

  #newId(): number {
    do this.#lastId = this.#lastId === 0xffff_ffff ? 1 : this.#lastId + 1;
    while (this.#pending.has(this.#lastId));
    return this.#lastId;
  }
}
