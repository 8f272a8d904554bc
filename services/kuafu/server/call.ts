import type { Clock } from '../../base/clock.ts';
import type { Alarm, AlarmItem } from '../alarm.ts';
import { type CallContext, KuafuError, type Priority } from '../contract.ts';
import { priorityOf } from '../core/priority.ts';
import type { Caller } from '../guard-contract.ts';
import type { CallMeter } from '../meter.ts';

export interface ServerCallInit {
  id: number;
  requestBytes: number;
  attachment: Buffer;
  clock: Clock;
  alarm: Alarm;
  remainingMs: number;
  meter: CallMeter;
  caller: Caller;
  peer: string;
  trace: string | undefined;
  flags: number;
}

/**
 * A running call on the server; the handler gets it as its context. Most handlers never use the signal, and an AbortSignal costs more than the
 * rest of a small call. So it is created on first use, and only then is a timer set for the deadline.
 */
export class ServerCall implements CallContext, AlarmItem {
  readonly id: number;
  readonly requestBytes: number;
  readonly attachment: Buffer;
  /** The deadline on this host's monotonic clock. Only durations are transmitted, not timestamps. */
  readonly atMs: number;
  readonly meter: CallMeter;
  readonly trace: string | undefined;
  readonly caller: Caller;
  readonly peer: string;
  readonly flags: number;
  /** The time that was left until the deadline when the call started. */
  readonly #allowedMs: number;
  readonly #clock: Clock;
  readonly #alarm: Alarm;
  #controller: AbortController | undefined;
  #finished = false;
  /** Why the signal was aborted, if it was. */
  abortedWith: KuafuError | undefined;

  constructor(init: ServerCallInit) {
    this.id = init.id;
    this.requestBytes = init.requestBytes;
    this.attachment = init.attachment;
    this.#clock = init.clock;
    this.#alarm = init.alarm;
    this.meter = init.meter;
    this.caller = init.caller;
    this.peer = init.peer;
    this.trace = init.trace;
    this.flags = init.flags;
    this.#allowedMs = init.remainingMs;
    this.atMs = init.clock.monotonicMs() + init.remainingMs;
  }

  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = new AbortController();
      if (this.abortedWith) this.#controller.abort(this.abortedWith);
      else if (!this.#finished) this.#alarm.add(this);
    }
    return this.#controller.signal;
  }

  get priority(): Priority {
    return priorityOf(this.flags);
  }

  remainingMs(): number {
    return Math.max(0, this.atMs - this.#clock.monotonicMs());
  }

  tookMs(): number {
    return this.#clock.monotonicMs() - this.atMs + this.#allowedMs;
  }

  due(): void {
    this.abort(new KuafuError('DeadlineExceeded', 'the deadline passed while the call ran'));
  }

  abort(reason: KuafuError): void {
    if (this.#finished || this.abortedWith) return;
    this.abortedWith = reason;
    this.#controller?.abort(reason);
  }

  /** Aborts the call if its caller's credentials have expired meanwhile. */
  checkCaller(): void {
    const reason = this.caller.ended();
    if (reason !== undefined) this.abort(new KuafuError('Unauthenticated', `while the call ran: ${reason}`));
  }

  finish(): void {
    this.#finished = true;
    if (this.#controller) this.#alarm.remove(this);
  }
}
