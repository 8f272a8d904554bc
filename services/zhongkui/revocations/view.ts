import type { Revocations } from '../core/revocation.ts';

/** A server's local copy of the list of revoked tokens and keys. The guard reads it for each call. */
export interface RevocationView {
  /** Changes whenever `revocations` does. */
  readonly version: number;
  readonly revocations: Revocations;
  /** Until this time on the monotonic clock, the copy counts as fresh: it has every revocation that is older than REVOCATION_FRESH_MS. */
  readonly freshUntilMs: number;
}

/** A view without revocations, for tests and for tools that only examine a token. */
export const NO_REVOCATIONS: RevocationView = { version: 1, revocations: new Map(), freshUntilMs: Number.POSITIVE_INFINITY };
