import { randomBytes } from 'node:crypto';
import { type AnyMethod, KuafuError } from '../contract.ts';
import {
  NO_RESOURCE,
  operationOf,
  type Refusal,
  refuseCaller,
  refuseOverLimit,
  refuseOverSubsystemLimit,
  refuseResources,
} from '../core/access.ts';
import { NONCE_BYTES } from '../core/identify.ts';
import { type Caller, type Challenge, type Guard, NOBODY } from '../guard-contract.ts';

export interface CalledMethod {
  /** Qualified name, such as `pangu-master.stat`. */
  readonly what: string;
  readonly method: AnyMethod;
}

/**
 * Authorizes a server's calls and streams, and reports each decision to the guard (Zhongkui's authorizer) for its audit log. The `refuse…` methods
 * return an error, or undefined to allow the call.
 */
export class Admission {
  readonly guard: Guard;
  readonly #cluster: string;

  constructor(guard: Guard, cluster: string) {
    this.guard = guard;
    this.#cluster = cluster;
  }

  /** The admission for one connection, which tells the guard the client's address. */
  forPeer(peer: string): Admission {
    const { guard } = this;
    const withPeer: Guard = {
      admit: (credentials, challenge) => guard.admit(credentials, challenge, peer),
      refused: (caller, method, operation, resource, reason) => guard.refused(caller, method, operation, resource, reason, peer),
      allowed: (caller, method, operation, resource) => guard.allowed(caller, method, operation, resource, peer),
    };
    return new Admission(withPeer, this.#cluster);
  }

  newChallenge(binding: Uint8Array | undefined): Challenge {
    const challenge = { nonce: new Uint8Array(randomBytes(NONCE_BYTES)), cluster: this.#cluster };
    return binding ? { ...challenge, binding } : challenge;
  }

  /** Checks, before parsing, whether this caller may call the method at all. `undecided`: its token can't be verified now, so it may retry. */
  refuseCaller(called: CalledMethod, caller: Caller, failure?: KuafuError): KuafuError | undefined {
    const refusal = refuseCaller(called.method.access, caller, failure?.reason);
    return refusal && this.#refuse(called, caller, refusal, failure?.details ?? (caller.undecided?.() ? { notRun: true } : undefined));
  }

  /** Checks the parsed request, right before the handler runs. Throws if the method's access rule (`on`) finds the request invalid. */
  refuseRequest(called: CalledMethod, caller: Caller, request: unknown, requestBytes: number): KuafuError | undefined {
    const { guard } = this;
    const access = called.method.access!;
    if (typeof access === 'string') {
      const refusal = refuseOverSubsystemLimit(access, called.what, requestBytes, caller);
      if (refusal) return this.#refuse(called, caller, refusal);
      guard.allowed(caller, called.what, access, NO_RESOURCE);
      return undefined;
    }
    const { operation } = access;
    const resources = this.#resources(called, caller, request);
    const refusal = refuseResources(operation, resources, caller) ?? refuseOverLimit(operation, resources, requestBytes, caller);
    if (refusal) return this.#refuse(called, caller, refusal);
    if (typeof resources === 'string') guard.allowed(caller, called.what, operation, resources);
    else for (const resource of resources) guard.allowed(caller, called.what, operation, resource);
    return undefined;
  }

  /** Audits a handler's refusal of a resource that the request does not name. Only the audit log gets the full reason. */
  refusedByHandler(what: string, caller: Caller, error: KuafuError): void {
    const { operation = '', resource = NO_RESOURCE } = error.details;
    const reason = error.cause instanceof Error ? error.cause.message : error.reason;
    this.guard.refused(caller, what, String(operation), String(resource), reason);
  }

  /** Audits an unauthenticated request that was discarded unread, because it was too large. */
  refusedUnread(reason: string): void {
    this.guard.refused(NOBODY, '', '', NO_RESOURCE, reason);
  }

  #resources(called: CalledMethod, caller: Caller, request: unknown): string | readonly string[] {
    const access = called.method.access as { operation: string; on(request: unknown, cluster: string): string | readonly string[] };
    try {
      return access.on(request, this.#cluster);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.guard.refused(caller, called.what, operationOf(access as never), NO_RESOURCE, reason);
      throw error;
    }
  }

  #refuse(called: CalledMethod, caller: Caller, refusal: Refusal, details?: Readonly<Record<string, unknown>>): KuafuError {
    const { code, operation, resource, reason, retryAfterMs } = refusal;
    this.guard.refused(caller, called.what, operation, resource, reason);
    return new KuafuError(code, `${called.what}: ${reason}`, {
      details:
        code === 'Unauthenticated'
          ? (details ?? { isAnonymous: caller === NOBODY })
          : code === 'Overloaded'
            ? { retryAfterMs }
            : { operation, resource },
    });
  }
}
