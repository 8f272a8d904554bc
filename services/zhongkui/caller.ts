/**
 * An authenticated RPC client, as the guard of a server sees it. Each call checks that its token is still valid, and gets a *verdict* on whether the
 * token allows the operation. Both results are cached.
 *
 * The cached validity holds until a known time (the token's expiry, a future revocation, or the maximum age of the revocation data), or until the
 * version of the revocations or trusted keys changes. So each call only compares two numbers and the time, and needs no timers.
 */
import { processResource } from '../audit/contract.ts';
import type { Clock } from '../base/clock.ts';
import { GenerationCache } from '../base/generation-cache.ts';
import type { Caller } from '../kuafu/guard-contract.ts';
import type { Grant } from './contract.ts';
import { coveringCapability } from './core/capability.ts';
import { acceptedUntilMs, type ChainLink, type Refusal, timeRefusal } from './core/grant.ts';
import { ownerResourceOf, teamOf } from './core/ownership.ts';
import { resourceProblem, truncate } from './core/resource.ts';
import { earliestRevocation } from './core/revocation.ts';
import type { Trust } from './keys/trust-file.ts';
import { type Allowance, allowancesForUnnamed, type Limiter, type LimitRefusal } from './limiter.ts';
import type { Owners } from './owners-contract.ts';
import type { RevocationView } from './revocations/view.ts';

export interface VerifiedToken {
  readonly cluster: string;
  readonly grant: Grant;
  /** All links, from the issuer's to the last one. */
  readonly links: readonly ChainLink[];
}

export interface GuardState {
  readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>;
  readonly trust: Trust;
  readonly revocations: RevocationView;
  readonly owners?: Owners | undefined;
  /** Whether to accept revocation data of any age. */
  readonly trustStale: boolean;
  /** Shared by all callers of the guard. */
  readonly limiter: Limiter;
}

/** Cached verdicts per caller and cache generation. More would not help: a program that uses more resources usually names each only once. */
const VERDICTS_MAX = 128;
/** Verdicts for longer resource names are not cached, to limit the memory. */
const CACHED_NAME_LENGTH_MAX = 256;
/** Each call reads only the monotonic clock. The wall clock may be adjusted, so the token's validity is rechecked after this time. */
const RECHECK_MS = 1_000;

interface Verdict {
  readonly operation: string;
  readonly refusal: string | undefined;
  /** Prefix of the capability that allows the call. */
  readonly prefix: string;
  /** The rate and size limits that apply to the call, for each link of the token that has limits. Undefined if there are none. */
  readonly allowances: readonly (readonly Allowance[])[] | undefined;
  /** Linked list: the verdict for another operation on the same resource. */
  readonly next: Verdict | undefined;
}

export class GuardedCaller implements Caller {
  readonly name: string;
  readonly key: string;
  readonly token: string;
  readonly from?: string;
  readonly isDelegated: boolean;
  readonly cluster: string;
  readonly team: string | undefined;
  /** Whether this is a process of the cluster, or a program to which one has delegated rights. */
  readonly isInternal: boolean;
  readonly revocableBy: readonly string[];
  readonly grant: Grant;
  readonly #issuer: string;
  readonly #state: GuardState;
  readonly #clock: GuardState['clock'];
  readonly #trust: Trust;
  readonly #revocations: RevocationView;
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #seenTrust = -1;
  #seenRevocations = -1;
  readonly #verdicts = new GenerationCache<Verdict>(VERDICTS_MAX);
  /** The last verdict and its resource, because the audit log usually asks for that verdict again. */
  #lastResource = '';
  #last: Verdict | undefined;
  /** The limits for calls that name no resource, by scheme (such as `pangu`). A server has few schemes, so the map stays small. */
  readonly #schemeLimits = new Map<string, readonly (readonly Allowance[])[]>();

  constructor({ cluster, grant, links }: VerifiedToken, sources: GuardState) {
    const [first] = links;
    this.name = grant.name;
    this.key = grant.holder;
    this.token = links.at(-1)!.digest;
    if (first!.name !== grant.name) this.from = first!.name;
    this.revocableBy = links.flatMap(({ id, holder }) => [id, holder]);
    this.isDelegated = links.length > 1;
    this.isInternal =
      first!.name.startsWith('service/') && coveringCapability(first!.capabilities, 'read', processResource(cluster)) !== undefined;
    this.cluster = cluster;
    this.team = teamOf(grant.capabilities);
    this.grant = grant;
    this.#issuer = first!.signer;
    this.#state = sources;
    this.#clock = sources.clock;
    this.#trust = sources.trust;
    this.#revocations = sources.revocations;
  }

  refusal(operation: string, resource: string): string | undefined {
    return this.ended() ?? this.#verdict(operation, resource).refusal;
  }

  limit(operation: string, resources: string | readonly string[], bytes: number): LimitRefusal | undefined {
    if (this.grant.limitedBy.length === 0) return undefined;
    if (resources.length === 0) return this.#state.limiter.charge(this.#resourcelessLimits(operation), bytes);
    const needed: (readonly Allowance[])[] = [];
    for (const resource of typeof resources === 'string' ? [resources] : resources)
      needed.push(...(this.#verdict(operation, resource).allowances ?? []));
    return this.#state.limiter.charge(needed, bytes);
  }

  #resourcelessLimits(scheme: string): readonly (readonly Allowance[])[] {
    let allowances = this.#schemeLimits.get(scheme);
    if (!allowances) this.#schemeLimits.set(scheme, (allowances = allowancesForUnnamed(this.grant.limitedBy, scheme)));
    return allowances;
  }

  ended(): string | undefined {
    return this.#isCachedValid() ? undefined : this.end()?.reason;
  }

  undecided(): boolean {
    return this.end()?.code === 'RevocationsStale';
  }

  /** Why the token is no longer valid, if so; `ended` returns only the text. `RevocationsStale` is temporary, which `undecided` reports. */
  end(): Refusal | undefined {
    if (this.#isCachedValid()) return undefined;
    const { clock, trust, revocations, trustStale } = this.#state;
    this.#seenTrust = trust.version;
    this.#seenRevocations = revocations.version;
    this.#validUntilMs = Number.NEGATIVE_INFINITY;
    const nowMs = clock.nowMs();
    const monotonicMs = clock.monotonicMs();
    const timeProblem = timeRefusal(this.grant, nowMs);
    if (timeProblem) return timeProblem;
    const issuer = trust.issuer(this.#issuer);
    const issuerUntilMs = issuer ? (issuer.untilMs ?? Number.POSITIVE_INFINITY) : Number.NEGATIVE_INFINITY;
    if (issuerUntilMs <= nowMs) return { code: 'TokenForged', reason: 'the issuer of the token is no longer trusted' };
    const revocation = earliestRevocation(this.grant.revocableBy, revocations.revocations);
    if (revocation && revocation.fromMs <= nowMs)
      return { code: 'TokenRevoked', reason: `the token was revoked (${revocation.of}): ${revocation.reason}` };
    const freshUntilMs = trustStale ? Number.POSITIVE_INFINITY : revocations.freshUntilMs;
    if (freshUntilMs <= monotonicMs)
      return {
        code: 'RevocationsStale',
        reason: 'this server has had no update of revocations for too long, and rejects callers until it gets one',
      };
    const endsAtMs = Math.min(acceptedUntilMs(this.grant.expiresAtMs), issuerUntilMs, revocation?.fromMs ?? Number.POSITIVE_INFINITY);
    this.#validUntilMs = Math.min(monotonicMs + Math.min(endsAtMs - nowMs, RECHECK_MS), freshUntilMs);
    return undefined;
  }

  /** The prefix of the capability that allows a call; empty if there is none. */
  prefixOf(operation: string, resource: string): string {
    return this.#verdict(operation, resource).prefix;
  }

  #isCachedValid(): boolean {
    return (
      this.#clock.monotonicMs() < this.#validUntilMs &&
      this.#seenRevocations === this.#revocations.version &&
      this.#seenTrust === this.#trust.version
    );
  }

  /** Ownership is not cached, because a team may claim a name after a refusal. */
  #verdict(operation: string, resource: string): Verdict {
    const direct = this.#directVerdict(operation, resource);
    const ofOwner = direct.refusal === undefined ? undefined : ownerResourceOf(resource, this.#state.owners);
    if (ofOwner === undefined) return direct;
    const inherited = this.#lookUp(operation, ofOwner);
    return inherited.refusal === undefined ? inherited : direct;
  }

  #directVerdict(operation: string, resource: string): Verdict {
    if (this.#last !== undefined && this.#last.operation === operation && this.#lastResource === resource) return this.#last;
    this.#last = this.#lookUp(operation, resource);
    this.#lastResource = resource;
    return this.#last;
  }

  #lookUp(operation: string, resource: string): Verdict {
    const known = this.#verdicts.get(resource);
    for (let verdict = known; verdict; verdict = verdict.next) if (verdict.operation === operation) return verdict;
    const verdict = this.#judge(operation, resource, known);
    if (resource.length <= CACHED_NAME_LENGTH_MAX) this.#verdicts.set(resource, verdict);
    return verdict;
  }

  #judge(operation: string, resource: string, known: Verdict | undefined): Verdict {
    // There are only a few operations, but this string comes from another module, so cap the length of the linked list.
    const next = known && lengthOf(known) < 8 ? known : undefined;
    const problem = resourceProblem(resource);
    if (problem !== undefined) return { ...REFUSED, operation, refusal: `${JSON.stringify(truncate(resource))} ${problem}`, next };
    const covering = coveringCapability(this.grant.capabilities, operation, resource);
    if (covering) {
      const allowances = this.#state.limiter.allowancesFor(this.grant.limitedBy, operation, resource);
      return { operation, refusal: undefined, prefix: covering.resource, allowances, next };
    }
    return { ...REFUSED, operation, refusal: `${this.name} has no capability to ${operation} ${truncate(resource)}`, next };
  }
}

const REFUSED = { prefix: '', allowances: undefined };

function lengthOf(verdict: Verdict): number {
  let length = 0;
  for (let at: Verdict | undefined = verdict; at; at = at.next) length++;
  return length;
}
