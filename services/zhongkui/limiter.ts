/** Enforces the rate and size limits in callers' tokens. A token is a chain of links (delegation steps), and each link can set its own limits. */
import type { Clock } from '../base/clock.ts';
import type { CapabilityLimits, LimitedLink } from './contract.ts';
import { CallBucket } from './core/limits.ts';
import { covers } from './core/resource.ts';

/** The limits of one capability in one link. A call that the capability covers may be charged to it. */
export interface Allowance {
  readonly limits: CapabilityLimits;
  /** Id of the rate-limit bucket, which is shared by all tokens that descend from the link. */
  readonly bucket: string;
}

export interface LimitRefusal {
  readonly reason: string;
  /** Time until the call would be allowed; absent if it never is. */
  readonly retryAfterMs?: number;
}

/**
 * The allowances, per limiting link, of a call that names no resource. Any of a link's capabilities for the scheme can cover such a call. So a link
 * sets no limit if one of these capabilities is unlimited, or if it has none.
 */
export function allowancesForUnnamed(links: readonly LimitedLink[], scheme: string): readonly (readonly Allowance[])[] {
  return links.flatMap(({ digest, capabilities }) => {
    const allowances: Allowance[] = [];
    for (const [i, { resource, limits }] of capabilities.entries()) {
      if (!resource.startsWith(`${scheme}://`)) continue;
      if (limits === undefined) return [];
      allowances.push({ limits, bucket: bucketIdOf(digest, i) });
    }
    return allowances.length > 0 ? [allowances] : [];
  });
}

const bucketIdOf = (link: string, capability: number): string => `${link} ${capability}`;

/** Each bucket needs about 200 bytes. Full buckets are evicted first, because a new bucket is full too. */
const BUCKETS_MAX = 16_384;

/**
 * Rate-limits all callers of a guard, by link and capability. For each link with limits, a call needs one capability that is within its limits. The
 * call is charged to all links or, if it is refused, to none.
 */
export class Limiter {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #buckets = new Map<string, CallBucket>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Returns the capabilities that cover this operation, for each link that limits it. Undefined if there are no limits. */
  allowancesFor(links: readonly LimitedLink[], operation: string, resource: string): readonly (readonly Allowance[])[] | undefined {
    const found = links.map(({ digest, capabilities }) => {
      const allowances: Allowance[] = [];
      for (const [i, { resource: prefix, operations, limits }] of capabilities.entries()) {
        if (!(operations as readonly string[]).includes(operation) || !covers(prefix, resource)) continue;
        if (limits === undefined) return [];
        allowances.push({ limits, bucket: bucketIdOf(digest, i) });
      }
      return allowances;
    });
    const limiting = found.filter((allowances) => allowances.length > 0);
    return limiting.length > 0 ? limiting : undefined;
  }

  /** Charges one call of this size, or returns why it is refused. `needed`: the allowances of each limiting link. */
  charge(needed: Iterable<readonly Allowance[]>, bytes: number): LimitRefusal | undefined {
    const nowMs = this.#clock.monotonicMs();
    const taken = new Map<string, CallBucket>();
    for (const allowances of needed) {
      let waitMs = Number.POSITIVE_INFINITY;
      for (const { limits, bucket: name } of allowances) {
        if (limits.bytesPerCall !== undefined && bytes > limits.bytesPerCall) continue;
        const { callsPerSecond } = limits;
        const bucket = callsPerSecond === undefined ? undefined : (taken.get(name) ?? this.#bucketOf(name, callsPerSecond, nowMs));
        const wait = bucket === undefined || taken.has(name) ? 0 : bucket.waitMs(nowMs);
        waitMs = Math.min(waitMs, wait);
        if (wait > 0) continue;
        if (bucket) taken.set(name, bucket);
        break;
      }
      if (waitMs === Number.POSITIVE_INFINITY) return { reason: `the call has ${bytes} bytes, but the limit is ${mostBytes(allowances)}` };
      if (waitMs > 0) return { reason: `too many calls: the limit is ${mostCalls(allowances)} per second`, retryAfterMs: waitMs };
    }
    for (const bucket of taken.values()) bucket.take();
    return undefined;
  }

  #bucketOf(name: string, callsPerSecond: number, nowMs: number): CallBucket {
    const found = this.#buckets.get(name);
    if (found) return found;
    if (this.#buckets.size >= BUCKETS_MAX) this.#evict(nowMs);
    const bucket = new CallBucket(callsPerSecond, nowMs);
    this.#buckets.set(name, bucket);
    return bucket;
  }

  #evict(nowMs: number): void {
    for (const [name, bucket] of this.#buckets) if (bucket.isFull(nowMs)) this.#buckets.delete(name);
    // If all buckets are in use within the same second, drop the oldest ones. They start again with a full second's worth of calls.
    for (const name of this.#buckets.keys()) {
      if (this.#buckets.size < BUCKETS_MAX) return;
      this.#buckets.delete(name);
    }
  }
}

const mostBytes = (allowances: readonly Allowance[]): number => Math.max(...allowances.map(({ limits }) => limits.bytesPerCall ?? 0));
const mostCalls = (allowances: readonly Allowance[]): number => Math.max(...allowances.map(({ limits }) => limits.callsPerSecond ?? 0));
