/**
 * Revocations are ids of token links and fingerprints of keys that are no longer valid. A token is invalid if any link or key in its chain is
 * revoked, so one entry also revokes everything that was delegated from there. A process with an outdated list would accept revoked tokens, so the
 * list has an age: the time since it was last known to be complete.
 */

import { z } from 'zod';
import { CLOCK_SKEW_MS_MAX, REVOCATION_FRESH_MS } from '../contract.ts';
import type { DependencyCheck } from '../revocations-contract.ts';

export interface Revocation {
  /** All affected tokens have expired by then, so the revocation can be deleted. */
  readonly expiresAtMs: number;
  readonly reason: string;
  /** When the revocation takes effect. A replaced key stays valid for a while. @default at once */
  readonly fromMs?: number;
}
export type Revocations = ReadonlyMap<string, Revocation>;

/** The format of the link ids and key fingerprints that can be revoked. */
export const REVOCABLE = /^[A-Za-z0-9_-]{8,64}$/;

const schema = z.object({ expiresAtMs: z.number(), reason: z.string(), fromMs: z.number().optional() });

/** Parses an entry from Nuwa. An entry that can't be parsed still revokes its id, at once and forever, because somebody wanted to revoke it. */
export function parseRevocation(text: string): Revocation {
  try {
    const { expiresAtMs, reason, fromMs } = schema.parse(JSON.parse(text));
    return { expiresAtMs, reason: reason.slice(0, 200), ...(fromMs === undefined ? {} : { fromMs }) };
  } catch {
    return { expiresAtMs: Number.POSITIVE_INFINITY, reason: 'its entry cannot be read' };
  }
}

export interface AppliedRevocation {
  readonly of: string;
  readonly fromMs: number;
  readonly reason: string;
}

/** The earliest revocation that applies to a token; `of` is the revoked id. `revocableBy`: all link ids and key fingerprints in the token's chain. */
export function earliestRevocation(revocableBy: readonly string[], revocations: Revocations): AppliedRevocation | undefined {
  let first: AppliedRevocation | undefined;
  for (const of of withSuccessors(revocableBy, revocations)) {
    const found = revocations.get(of);
    // Revoking the successor of a rotated key ends the overlap. Rotating it again does not.
    if (!found || (!revocableBy.includes(of) && successorOf(found) !== undefined)) continue;
    const fromMs = found.fromMs ?? Number.NEGATIVE_INFINITY;
    if (!first || fromMs < first.fromMs) first = { of, fromMs, reason: found.reason };
  }
  return first;
}

/** Prefix of the reason that a rotation records. The fingerprint of the new key follows it. */
export const REPLACED = 'replaced by ';

/** The new key, if the entry records a rotation. Only rotations have `fromMs`, so a reason that a user has typed is not mistaken for one. */
const successorOf = (entry: Revocation | undefined): string | undefined =>
  entry?.fromMs !== undefined && entry.reason.startsWith(REPLACED) ? entry.reason.slice(REPLACED.length) : undefined;

/** The ids, followed by all keys that have replaced one of them, directly or not. */
function withSuccessors(ids: readonly string[], revocations: Revocations): string[] {
  const all = new Set(ids);
  for (const id of all) all.add(successorOf(revocations.get(id)) ?? id);
  return [...all];
}

/** See `RevocationList.check`. */
export function checkDependencies(ids: readonly string[], revocations: Revocations): DependencyCheck {
  const revocableBy = withSuccessors(ids, revocations);
  return { revocableBy, isRevoked: revocableBy.some((id) => revocations.has(id) && successorOf(revocations.get(id)) === undefined) };
}

/** Until when a revocation list counts as fresh if it was complete at `confirmedAtMs`. Both times are on the monotonic clock. */
export const freshUntilMs = (confirmedAtMs: number): number => confirmedAtMs + REVOCATION_FRESH_MS;

/** Whether all affected tokens have expired by the clock of every host. */
export const isObsolete = ({ expiresAtMs }: Revocation, nowMs: number): boolean => expiresAtMs + 2 * CLOCK_SKEW_MS_MAX < nowMs;
