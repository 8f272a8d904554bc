import type { Access } from '../contract.ts';
import { type Caller, NOBODY } from '../guard-contract.ts';

/**
 * Decides in two steps whether an RPC is allowed; each `refuse…` function returns a Refusal, or undefined to allow the call. First the caller alone
 * is checked, before the request is parsed, so that unauthenticated callers cost almost nothing. Then the resources (such as `pangu://local/books`)
 * are checked, from the same parsed values that the handler gets, so that the handler can't use other resources than those that were checked.
 */
export interface Refusal {
  readonly code: 'Unauthenticated' | 'PermissionDenied' | 'Overloaded';
  readonly operation: string;
  readonly resource: string;
  /** The reason, as one sentence. */
  readonly reason: string;
  /** When the caller may try again. Only an `Overloaded` refusal has it. */
  readonly retryAfterMs?: number;
}

/** The resource that is recorded for methods that need no permission: `open` ones (for anybody) and `identified` ones (for any known caller). */
export const NO_RESOURCE = '';

/** Step 1. `failure`: why the credentials of the call were rejected, if they were. */
export function refuseCaller(access: Access | undefined, caller: Caller, failure?: string): Refusal | undefined {
  if (access === undefined) return denied('', NO_RESOURCE, 'the method does not define who may call it');
  if (access === 'open') return undefined;
  const reason = failure ?? (caller === NOBODY ? caller.refusal('', NO_RESOURCE) : caller.ended());
  if (reason === undefined) return undefined;
  return { code: 'Unauthenticated', operation: operationOf(access), resource: NO_RESOURCE, reason };
}

/** Rate-limits a call that names no resources, using the token's limits for its subsystem: `pangu-chunk.read` counts against those for `pangu://`. */
export function refuseOverSubsystemLimit(access: Access, methodName: string, bytes: number, caller: Caller): Refusal | undefined {
  return access === 'identified' ? refuseOverLimit(methodName.split(/[-.]/, 1)[0]!, [], bytes, caller) : undefined;
}

/** Step 2: checks each of the resources that the method's access rule (`Access.on`) found in the request. */
export function refuseResources(operation: string, resources: string | readonly string[], caller: Caller): Refusal | undefined {
  if (typeof resources === 'string') return refuseResource(operation, resources, caller);
  if (resources.length === 0) return denied(operation, NO_RESOURCE, 'the method finds no resource in the request');
  for (const resource of resources) {
    const refusal = refuseResource(operation, resource, caller);
    if (refusal) return refusal;
  }
  return undefined;
}

/** Checks the caller's rate limits for an authorized call, and charges the call to them. */
export function refuseOverLimit(
  operation: string,
  resources: string | readonly string[],
  bytes: number,
  caller: Caller,
): Refusal | undefined {
  const limit = caller.limit?.(operation, resources, bytes);
  if (limit === undefined) return undefined;
  const { reason, retryAfterMs } = limit;
  const resource = typeof resources === 'string' ? resources : (resources[0] ?? NO_RESOURCE);
  if (retryAfterMs === undefined) return denied(operation, resource, reason);
  return { code: 'Overloaded', operation, resource, reason, retryAfterMs };
}

export function operationOf(access: Access): string {
  return typeof access === 'string' ? access : access.operation;
}

function refuseResource(operation: string, resource: string, caller: Caller): Refusal | undefined {
  const reason = caller.refusal(operation, resource);
  return reason === undefined ? undefined : denied(operation, resource, reason);
}

function denied(operation: string, resource: string, reason: string): Refusal {
  return { code: 'PermissionDenied', operation, resource, reason };
}
