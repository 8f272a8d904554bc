import { FeitianError, messageOf } from '../../base/errors.ts';
import { encodeBody } from '../codec.ts';
import { KuafuError } from '../contract.ts';
import { type IdentifyBody, SLOTS_MAX } from '../core/identify.ts';
import { type Challenge, CREDENTIALS_BYTES_MAX, type Identity } from '../guard-contract.ts';

/** An identity whose credentials were sent over this connection. */
interface SentIdentity {
  readonly slot: number;
  readonly version: number;
  /** When the server last refused the identity. */
  refusedAtMs: number | undefined;
}

/** Minimum interval for resending refused credentials. They may be accepted later, once the server knows the issuer or the clocks agree. */
const RESEND_MS = 1_000;

/**
 * The identities that one connection has sent to the server, and their numbers (slots). An identity is sent before its first call, again in a new
 * slot when it has new credentials, and again some time after a refusal. The server need not answer, so this costs no round trip.
 */
export class Slots {
  readonly #challenge: Challenge;
  /** Sends an identity's credentials, ahead of the request that needs them. */
  readonly #send: (slot: number, body: Uint8Array) => void;
  /** Returns the slots of running calls. Only called when every slot has been used. */
  readonly #inUse: () => ReadonlySet<number>;
  /** Ordered by when the identity was sent, oldest first. */
  readonly #sent = new Map<Identity, SentIdentity>();
  /** Slots whose credentials were replaced by newer ones, and that can be reused. */
  readonly #replaced: number[] = [];
  #slotsUsed = 0;

  constructor(challenge: Challenge, send: (slot: number, body: Uint8Array) => void, inUse: () => ReadonlySet<number>) {
    this.#challenge = challenge;
    this.#send = send;
    this.#inUse = inUse;
  }

  /** Returns an identity's slot, and sends its credentials if needed. Errors: Unauthenticated (it has none), Overloaded (all slots in use). */
  slotOf(identity: Identity, nowMs: number): number {
    const sent = this.#sent.get(identity);
    if (sent?.version === identity.version && !isResendDue(sent, nowMs)) return sent.slot;
    // Read the version before the credentials: if they change in between, they are resent needlessly, but an update is never missed.
    const { version } = identity;
    const body = this.#present(identity);
    const slot = this.#take();
    if (sent && sent.slot !== slot) this.#replaced.push(sent.slot);
    this.#sent.delete(identity);
    this.#sent.set(identity, { slot, version, refusedAtMs: undefined });
    this.#send(slot, body);
    return slot;
  }

  /** Records that the server refused the credentials in this slot. */
  refused(slot: number, nowMs: number): void {
    for (const sent of this.#sent.values()) if (sent.slot === slot) sent.refusedAtMs ??= nowMs;
  }

  #present(identity: Identity): Uint8Array {
    let body: Uint8Array;
    try {
      const { token, proof } = identity.present(this.#challenge);
      body = encodeBody([token, proof] satisfies IdentifyBody);
    } catch (error) {
      const details = error instanceof FeitianError ? { cause: error.code } : {};
      throw new KuafuError('Unauthenticated', `there are no credentials: ${messageOf(error)}`, { cause: error, details });
    }
    if (body.length > CREDENTIALS_BYTES_MAX)
      throw new KuafuError('Unauthenticated', `credentials of ${body.length} bytes, the limit is ${CREDENTIALS_BYTES_MAX}`);
    return body;
  }

  /** Chooses a slot: first unused ones, then those of replaced credentials, then the oldest one; never one of a running call. */
  #take(): number {
    if (this.#slotsUsed < SLOTS_MAX) return ++this.#slotsUsed;
    const inUse = this.#inUse();
    const freeIndex = this.#replaced.findIndex((slot) => !inUse.has(slot));
    if (freeIndex >= 0) return this.#replaced.splice(freeIndex, 1)[0]!;
    for (const [identity, { slot }] of this.#sent) {
      if (inUse.has(slot)) continue;
      this.#sent.delete(identity);
      return slot;
    }
    throw new KuafuError('Overloaded', `calls of ${SLOTS_MAX} identities are running on this connection`);
  }
}

function isResendDue({ refusedAtMs }: SentIdentity, nowMs: number): boolean {
  return refusedAtMs !== undefined && nowMs - refusedAtMs >= RESEND_MS;
}
