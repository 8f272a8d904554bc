/**
 * Rotates the authority's key without an interruption.
 *
 * A *root* is a key of the authority with its self-signed certificate. The rotation must prevent three situations: a host sees a certificate of a
 * root that it does not know; a valid certificate was issued by a root that is no longer trusted; two roots sign alternately. Hosts receive the list
 * of roots with each new certificate. So every host with a valid certificate knows all roots that were announced at least one certificate lifetime
 * ago. This gives three states, each at least a certificate lifetime long. They all follow from one number per root, the time from which it signs:
 *
 *   announced   trusted by every host that renews its certificate; does not sign yet
 *   signing     the latest root whose signing time has come
 *   superseded  a later root signs; this one is trusted until its last certificate has expired, and its private key is deleted
 */

export interface RootTimes {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** Unique among all roots. */
  readonly signsFromMs: number;
}

/** Lifetime of a host certificate, which limits the use of a stolen one. Renewal starts after two thirds, so the authority may be down for a third. */
export const CERTIFICATE_LIFE_MS = 24 * 3_600_000;
/** Certificates are backdated by this much, so that hosts with slow clocks accept them at once. */
export const CERTIFICATE_BACKDATE_MS = 5 * 60_000;
/** Time between announcing a root and its first signature: a certificate's lifetime, plus an hour for clock differences and slow answers. */
export const ANNOUNCED_MS = CERTIFICATE_LIFE_MS + 3_600_000;
/** How long a superseded root is trusted. */
export const SUPERSEDED_MS = CERTIFICATE_LIFE_MS + 3_600_000;
/** Two years. A root signs for about one year, because the next one is announced at half its lifetime. */
export const ROOT_LIFE_MS = 2 * 365 * 24 * 3_600_000;

function bySigningTime<R extends RootTimes>(roots: readonly R[]): R[] {
  return [...roots].sort((a, b) => a.signsFromMs - b.signsFromMs);
}

/** The root that signs now; undefined if no root may sign yet, or if it expires too soon. */
export function signingRoot<R extends RootTimes>(roots: readonly R[], nowMs: number): R | undefined {
  const signing = bySigningTime(roots).findLast((root) => root.signsFromMs <= nowMs);
  return signing && nowMs < signing.notAfterMs - CERTIFICATE_LIFE_MS ? signing : undefined;
}

/** The roots that hosts must trust: announced ones, the signing one, and superseded ones that may still have valid certificates. */
export function trustedRoots<R extends RootTimes>(roots: readonly R[], nowMs: number): R[] {
  const ordered = bySigningTime(roots);
  return ordered.filter((root, i) => {
    const successor = ordered[i + 1];
    return nowMs < root.notAfterMs && (successor === undefined || nowMs < successor.signsFromMs + SUPERSEDED_MS);
  });
}

/** Whether the root signs now or later. Otherwise its private key should be deleted, because it is only of use to an attacker. */
export function needsKey<R extends RootTimes>(roots: readonly R[], root: R, nowMs: number): boolean {
  const signing = signingRoot(roots, nowMs);
  return root === signing || root.signsFromMs > nowMs;
}

/** Why no root can be announced now, if so. Only one rotation runs at a time, so that hosts never need to trust more than three roots. */
export function rotationProblem(roots: readonly RootTimes[], nowMs: number): string | undefined {
  if (roots.some((root) => root.signsFromMs > nowMs)) return 'another root is announced and does not sign yet';
  if (trustedRoots(roots, nowMs).length > 1) return 'the previous root still has valid certificates';
  return undefined;
}

/** Whether the next root should be announced now. */
export function rotationDue(roots: readonly RootTimes[], nowMs: number): boolean {
  const latest = bySigningTime(roots).at(-1);
  if (latest === undefined || rotationProblem(roots, nowMs) !== undefined) return false;
  return nowMs >= latest.notBeforeMs + (latest.notAfterMs - latest.notBeforeMs) / 2;
}
