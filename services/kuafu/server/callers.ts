import type { Clock } from '../../base/clock.ts';
import { FeitianError } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { Alarm, AlarmItem } from '../alarm.ts';
import { KuafuError } from '../contract.ts';
import { FRAME_KINDS, type Frame } from '../core/frame.ts';
import { readIdentify } from '../core/identify.ts';
import { type Caller, type Challenge, NOBODY } from '../guard-contract.ts';
import type { Admission } from './admission.ts';

/**
 * The state of one slot (the number under which a client sent credentials on this connection, and which its requests name):
 *
 *   admitting (being checked) --admit--> admitted | refused --identify (new credentials)--> admitting …
 */
interface Slot {
  state: 'admitting' | 'admitted' | 'refused';
  /** NOBODY unless admitted. */
  caller: Caller;
  failure: KuafuError | undefined;
  /** Requests that arrived during the check, and their further frames, in order. */
  waiting: HeldFrame[];
  timeout: AlarmItem | undefined;
}

interface HeldFrame {
  readonly frame: Frame;
  readonly sinceMs: number;
}

/** The guard (Zhongkui's verifier of credentials) needs only memory and signatures. If it takes longer, it waits for something that is down. */
const ADMISSION_TIMEOUT_MS = 5_000;
/**
 * Each rejected set of credentials costs one or two signature checks. After this many in a row, a connection without an authenticated caller is
 * closed. One that has such a caller, like the connection of a host's proxy, stays open, but only one more set per second is checked.
 */
export const REFUSED_IN_A_ROW_MAX = 32;
const REFUSED_CHECK_INTERVAL_MS = 1_000;
/** Limit per connection on the frames, mainly stream messages, that follow waiting requests. It fits the flow-control windows of a dozen streams. */
const FOLLOWING_BYTES_MAX = 4 * 1024 * 1024;
/** Added to the size of each frame, so that the number of empty ones is limited too. */
const FRAME_WEIGHT_BYTES = 256;

const UNUSED_SLOT: Slot = {
  state: 'refused',
  caller: NOBODY,
  failure: new KuafuError('Unauthenticated', 'there are no credentials for the number in the call', {
    details: { cause: 'NotIdentified' },
  }),
  waiting: [],
  timeout: undefined,
};

export interface CallersOptions {
  admission: Admission;
  /** The TLS channel binding, which ties credentials to this connection. */
  binding: Uint8Array | undefined;
  clock: Clock;
  alarm: Alarm;
  log: Logger;
  /** Dispatches a frame that was held back, as if it had just arrived. For a request, `callerOf` has the result by then. */
  resume(frame: Frame, waitedMs: number): void;
  /** Called when too many frames follow a waiting request, which must then be refused. */
  overloaded(id: number): void;
  /** Called when the value of `known` may have changed. */
  changed(): void;
  /** Reports an increase or decrease in the number and size of waiting requests. They count as running calls, so the same limits apply. */
  counted(requests: number, bytes: number): void;
}

/** Authenticates the callers of one connection, by credential slot, and holds back their requests until the guard has decided. */
export class Callers {
  readonly challenge: Challenge;
  readonly #options: CallersOptions;
  readonly #slots: (Slot | undefined)[] = [];
  #closed = false;
  readonly #waitingCalls = new Map<number, Slot>();
  #followingBytes = 0;
  #refusedInARow = 0;
  #checkedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: CallersOptions) {
    this.#options = options;
    this.challenge = options.admission.newChallenge(options.binding);
  }

  /** Returns NOBODY for slot 0, for refused credentials, and for an unused slot. */
  callerOf(slot: number): Caller {
    return slot === 0 ? NOBODY : (this.#slots[slot] ?? UNUSED_SLOT).caller;
  }

  failureOf(slot: number): KuafuError | undefined {
    return slot === 0 ? undefined : (this.#slots[slot] ?? UNUSED_SLOT).failure;
  }

  /** Holds a request back while its caller is being authenticated. Returns false if it need not wait. */
  maybeWait(frame: Frame): boolean {
    const slot = this.#slots[frame.number];
    if (slot?.state !== 'admitting') return false;
    this.#waitingCalls.set(frame.id, slot);
    this.#holdBack(slot, frame);
    this.#options.counted(1, bytesOf(frame));
    return true;
  }

  /** Holds back further frames of a waiting call, such as the first messages of a stream. Returns false if the call is not waiting. */
  maybeFollow(frame: Frame): boolean {
    const slot = this.#waitingCalls.get(frame.id);
    if (!slot) return false;
    this.#followingBytes += weightOf(frame);
    this.#holdBack(slot, frame);
    if (this.#followingBytes > FOLLOWING_BYTES_MAX) {
      this.withdraw(frame.id);
      this.#options.overloaded(frame.id);
    }
    return true;
  }

  /** Whether this connection has an authenticated caller, or one that is being checked. */
  get known(): boolean {
    return this.#slots.some((slot) => slot !== undefined && slot.state !== 'refused');
  }

  isWaiting(id: number): boolean {
    return this.#waitingCalls.has(id);
  }

  get waiting(): number {
    return this.#waitingCalls.size;
  }

  /** Drops a waiting call whose caller gave up. Returns false if the call is not waiting here. */
  withdraw(id: number): boolean {
    const slot = this.#waitingCalls.get(id);
    if (!slot) return false;
    for (const { frame } of slot.waiting) if (frame.id === id) this.#release(frame);
    slot.waiting = slot.waiting.filter(({ frame }) => frame.id !== id);
    return true;
  }

  /** Handles received credentials. Returns a description of the error if the frame is invalid. */
  identify(frame: Frame, body: unknown): string | undefined {
    const number = frame.id;
    const credentials = readIdentify(number, frame.body.length, body);
    if (typeof credentials === 'string') return credentials;
    const tooMany = this.#refusedInARow >= REFUSED_IN_A_ROW_MAX;
    if (tooMany && !this.#slots.some((slot) => slot?.state === 'admitted'))
      return `credentials again, after ${REFUSED_IN_A_ROW_MAX} in a row that were refused`;
    const previous = this.#slots[number];
    if (previous) this.#cancelTimeout(previous);
    // If a caller replaces credentials that are still being checked, its waiting requests run with the new ones.
    const slot: Slot = { state: 'admitting', caller: NOBODY, failure: undefined, waiting: previous?.waiting ?? [], timeout: undefined };
    this.#slots[number] = slot;
    this.#options.changed();
    for (const { frame } of slot.waiting) this.#waitingCalls.set(frame.id, slot);
    const { admission, alarm, clock } = this.#options;
    if (tooMany && clock.monotonicMs() - this.#checkedAtMs < REFUSED_CHECK_INTERVAL_MS) {
      this.#refused(number, slot, new KuafuError('Unauthenticated', 'too many credentials came over this connection that were refused'));
      return undefined;
    }
    this.#checkedAtMs = clock.monotonicMs();
    let admitted: Promise<Caller> | Caller;
    try {
      admitted = admission.guard.admit(credentials, this.challenge);
    } catch (error) {
      this.#refused(number, slot, error);
      return undefined;
    }
    if (!(admitted instanceof Promise)) {
      this.#admitted(number, slot, admitted);
      return undefined;
    }
    const timeoutMessage = `the guard has not decided within ${ADMISSION_TIMEOUT_MS / 1000} s`;
    const due = (): void => this.#refused(number, slot, new Error(timeoutMessage), timeoutMessage);
    slot.timeout = { atMs: clock.monotonicMs() + ADMISSION_TIMEOUT_MS, due };
    alarm.add(slot.timeout);
    admitted.then(
      (caller) => this.#admitted(number, slot, caller),
      (error) => this.#refused(number, slot, error),
    );
    return undefined;
  }

  close(): void {
    this.#closed = true;
    for (const slot of this.#slots) {
      if (!slot) continue;
      this.#cancelTimeout(slot);
      for (const { frame } of slot.waiting) this.#release(frame);
      slot.waiting = [];
    }
  }

  #admitted(number: number, slot: Slot, caller: Caller): void {
    if (this.#isStale(number, slot)) return;
    this.#refusedInARow = 0;
    slot.caller = caller;
    this.#decided(slot, 'admitted');
  }

  /** After a timeout the credentials may well be valid, so the caller may retry. */
  #refused(number: number, slot: Slot, error: unknown, timeoutMessage?: string): void {
    if (this.#isStale(number, slot)) return;
    this.#refusedInARow++;
    const isTyped = error instanceof FeitianError;
    if (!isTyped) this.#options.log.error({ err: error }, 'kuafu.guard.failed');
    const isUndecided = isTyped ? error.details.undecided : timeoutMessage !== undefined;
    slot.failure = new KuafuError('Unauthenticated', isTyped ? `${error.code}: ${error.reason}` : (timeoutMessage ?? 'the guard failed'), {
      details: { cause: isTyped ? error.code : 'Internal', ...(isUndecided ? { notRun: true } : {}) },
    });
    this.#decided(slot, 'refused');
  }

  #decided(slot: Slot, state: 'admitted' | 'refused'): void {
    this.#cancelTimeout(slot);
    slot.state = state;
    this.#options.changed();
    const waiting = slot.waiting;
    slot.waiting = [];
    // First mark all frames as no longer waiting, so that the later frames of a resumed request are not held back again.
    for (const { frame } of waiting) this.#release(frame);
    for (const { frame, sinceMs } of waiting) {
      if (this.#closed) return; // a resumed frame may have closed the connection
      this.#options.resume(frame, this.#options.clock.monotonicMs() - sinceMs);
    }
  }

  /** Whether a decision of the guard is stale: it came too late, or the slot has new credentials. */
  #isStale(number: number, slot: Slot): boolean {
    return this.#closed || this.#slots[number] !== slot || slot.state !== 'admitting';
  }

  #cancelTimeout(slot: Slot): void {
    if (slot.timeout) this.#options.alarm.remove(slot.timeout);
    slot.timeout = undefined;
  }

  /** Copies the body, because it may be in a read buffer that is reused. */
  #holdBack(slot: Slot, frame: Frame): void {
    slot.waiting.push({ frame: { ...frame, body: Buffer.from(frame.body) }, sinceMs: this.#options.clock.monotonicMs() });
  }

  #release(frame: Frame): void {
    if (frame.kind !== FRAME_KINDS.request) {
      this.#followingBytes -= weightOf(frame);
      return;
    }
    this.#waitingCalls.delete(frame.id);
    this.#options.counted(-1, -bytesOf(frame));
  }
}

function bytesOf(frame: Frame): number {
  return frame.body.length + frame.attachment.length;
}

function weightOf(frame: Frame): number {
  return FRAME_WEIGHT_BYTES + bytesOf(frame);
}
