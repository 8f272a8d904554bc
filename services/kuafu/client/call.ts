import { type FeitianError, hasCode, messageOf } from '../../base/errors.ts';
import type { Alarm, AlarmItem } from '../alarm.ts';
import { decodeBody } from '../codec.ts';
import { type AnyMethod, type Attachment, KuafuError, type ServiceContract } from '../contract.ts';
import type { Frame } from '../core/frame.ts';
import { errorFromBody } from '../core/messages.ts';
import type { CallMeter } from '../meter.ts';
import { parseWith } from '../schema.ts';
import { byteLength } from '../transports/outbox.ts';
import type { ClientConnection, PendingCall } from './connection.ts';

export class ConnectionBroken extends Error {}

/** The instance has not responded for a while, and another instance or a direct connection could answer. */
export class PeerSilent extends Error {}

/**
 * One attempt of an RPC over one connection. It ends with the first of: a reply, an error, a broken connection, an abort, or the deadline `atMs`, at
 * which a shared timer (`Alarm`) calls `due`. The call refers to the caller's credentials on the connection by a number, `slot`. A long poll is
 * marked `patient`, which makes the connection's liveness pings rare.
 */
export class CallAttempt implements PendingCall, AlarmItem {
  readonly atMs: number;
  readonly promise: Promise<unknown>;
  readonly slot: number;
  readonly #contract: ServiceContract;
  readonly #name: string;
  readonly #method: AnyMethod;
  readonly #meter: CallMeter;
  readonly #connection: ClientConnection;
  readonly #alarm: Alarm;
  readonly #signal: AbortSignal | undefined;
  readonly id: number;
  /** Called when the server is unresponsive. Set only for idempotent calls; see `PendingCall.silent`. */
  readonly silent: ((reason: string) => void) | undefined;
  readonly othersLeft: boolean;
  readonly patient: boolean;
  #resolve!: (value: unknown) => void;
  #reject!: (error: Error) => void;

  constructor(options: {
    contract: ServiceContract;
    name: string;
    method: AnyMethod;
    meter: CallMeter;
    connection: ClientConnection;
    alarm: Alarm;
    deadlineMs: number;
    signal: AbortSignal | undefined;
    slot: number;
    flags: number;
    body: Uint8Array;
    attachment: Attachment | undefined;
    idempotent: boolean;
    /** Another instance of the service, not tried yet, could answer. */
    othersLeft: boolean;
    patient: boolean;
  }) {
    this.atMs = options.deadlineMs;
    this.slot = options.slot;
    this.#contract = options.contract;
    this.#name = options.name;
    this.#method = options.method;
    this.#meter = options.meter;
    this.#connection = options.connection;
    this.#alarm = options.alarm;
    this.#signal = options.signal;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.silent = options.idempotent ? (reason) => this.giveUp(new PeerSilent(reason)) : undefined;
    this.othersLeft = options.othersLeft;
    this.patient = options.patient;
    this.#alarm.add(this);
    this.#signal?.addEventListener('abort', this);
    this.#meter.sent(options.body.length + byteLength(options.attachment));
    this.id = options.connection.call(this, options.flags, options.body, options.attachment);
  }

  onReply(frame: Frame): void {
    this.#cleanUp();
    this.#meter.received(frame.body.length + frame.attachment.length);
    try {
      const { value, problem } = parseWith(this.#method.response, decodeBody(frame.body));
      if (problem) throw new Error(problem.text);
      this.#resolve(this.#method.kind === 'unary' && this.#method.replyAttachment ? { body: value, attachment: frame.attachment } : value);
    } catch (error) {
      this.#reject(
        new KuafuError('Internal', `the reply of ${this.#contract.name}.${this.#name} does not match its schema: ${messageOf(error)}`),
      );
    }
  }

  onFailure(frame: Frame): void {
    this.#cleanUp();
    let error: FeitianError;
    try {
      error = errorFromBody(decodeBody(frame.body), this.#contract);
    } catch (cause) {
      error = new KuafuError('Internal', `the server answered with an error that is no MessagePack: ${messageOf(cause)}`);
    }
    if (hasCode(error, 'Unauthenticated')) this.#connection.slotRefused(this.slot);
    this.#reject(error);
  }

  broken(reason: string): void {
    this.#cleanUp();
    this.#reject(new ConnectionBroken(reason));
  }

  due(): void {
    this.giveUp(new KuafuError('DeadlineExceeded', `no reply of ${this.#contract.name}.${this.#name} in time`));
  }

  /** Listens for `abort` on the caller's signal. */
  handleEvent(): void {
    this.giveUp(new KuafuError('Cancelled', `${this.#contract.name}.${this.#name} was cancelled`, { cause: this.#signal?.reason }));
  }

  giveUp(error: Error): void {
    this.#cleanUp();
    this.#connection.cancel(this.id);
    this.#reject(error);
  }

  #cleanUp(): void {
    this.#alarm.remove(this);
    this.#signal?.removeEventListener('abort', this);
  }
}
