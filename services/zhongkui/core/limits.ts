/**
 * Rate and size limits of a capability. A delegated capability may have lower limits, but not higher ones.
 *
 * That alone would not be enough: a holder with ten calls per second could delegate ten calls per second to each of a hundred others. So a call
 * counts against every link (delegation step) of its token that has limits, and all tokens that descend from a link are counted together.
 */
import type { CapabilityLimits } from '../contract.ts';

export const LIMIT_NAMES = ['callsPerSecond', 'bytesPerCall'] as const;

const CALLS_PER_SECOND_MAX = 1_000_000;
const BYTES_PER_CALL_MAX = 2 ** 40;

/** Describes what is invalid in these limits, as the end of a sentence ("has …"); undefined if they are valid. */
export function limitsProblem(limits: CapabilityLimits | undefined): string | undefined {
  if (limits === undefined) return undefined;
  const { callsPerSecond, bytesPerCall } = limits;
  if (callsPerSecond === undefined && bytesPerCall === undefined) return 'has empty limits';
  if (!isCount(callsPerSecond, CALLS_PER_SECOND_MAX))
    return `has a callsPerSecond that is not a whole number from 1 to ${CALLS_PER_SECOND_MAX}`;
  if (!isCount(bytesPerCall, BYTES_PER_CALL_MAX)) return `has a bytesPerCall that is not a whole number from 1 to ${BYTES_PER_CALL_MAX}`;
  return undefined;
}

const isCount = (count: number | undefined, max: number): boolean =>
  count === undefined || (Number.isInteger(count) && count >= 1 && count <= max);

/** Whether each limit in `outer` also exists in `inner`, with the same or a lower value. */
export function isWithinLimits(inner: CapabilityLimits | undefined, outer: CapabilityLimits | undefined): boolean {
  if (outer === undefined) return true;
  return LIMIT_NAMES.every((name) => outer[name] === undefined || (inner?.[name] ?? Number.POSITIVE_INFINITY) <= outer[name]);
}

/** Formats limits as `;callsPerSecond=10;bytesPerCall=4096`, in this order; empty if there are none. */
export function formatLimits(limits: CapabilityLimits | undefined): string {
  return LIMIT_NAMES.map((name) => (limits?.[name] === undefined ? '' : `;${name}=${limits[name]}`)).join('');
}

/** Parses texts such as `callsPerSecond=10`. @returns the limits, or an error message as a string */
export function parseLimits(texts: readonly string[]): CapabilityLimits | undefined | string {
  if (texts.length === 0) return undefined;
  const limits: { -readonly [Name in keyof CapabilityLimits]: CapabilityLimits[Name] } = {};
  for (const text of texts) {
    const [, word, digits] = /^(\w+)=(\d{1,15})$/.exec(text) ?? [];
    const name = LIMIT_NAMES.find((each) => each === word);
    if (name === undefined)
      return `${JSON.stringify(text.slice(0, 100))} is not a limit: the limits are ${LIMIT_NAMES.map((each) => `${each}=<number>`).join(' and ')}`;
    if (limits[name] !== undefined) return `${name} is given twice`;
    limits[name] = Number(digits);
  }
  return limits;
}

/** A token bucket. Up to one second's worth of calls can be made at once; after that, calls become available at a constant rate. */
export class CallBucket {
  readonly #perSecond: number;
  #callsLeft: number;
  #atMs: number;

  constructor(perSecond: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#callsLeft = perSecond;
    this.#atMs = nowMs;
  }

  /** Time until the next call is allowed; 0 if it is allowed now. */
  waitMs(nowMs: number): number {
    this.#refill(nowMs);
    return this.#callsLeft >= 1 ? 0 : Math.ceil(((1 - this.#callsLeft) * 1000) / this.#perSecond);
  }

  take(): void {
    this.#callsLeft -= 1;
  }

  /** Whether the bucket is full. It can then be deleted, because a new one would have the same state. */
  isFull(nowMs: number): boolean {
    this.#refill(nowMs);
    return this.#callsLeft >= this.#perSecond;
  }

  #refill(nowMs: number): void {
    const more = (Math.max(0, nowMs - this.#atMs) * this.#perSecond) / 1000;
    this.#atMs = Math.max(this.#atMs, nowMs);
    this.#callsLeft = Math.min(this.#perSecond, this.#callsLeft + more);
  }
}
