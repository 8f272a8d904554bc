/** A process's copy of the revocations, for credentials that were made with a key and must end with it, such as access keys. */
export interface RevocationList {
  /** Changes whenever the list does. */
  readonly version: number;
  /** Checks the key fingerprints and token ids that a credential depends on. A rotation revokes nothing here: it adds the new key. */
  check(revocableBy: readonly string[]): DependencyCheck;
}

export interface DependencyCheck {
  readonly isRevoked: boolean;
  /** The given ids, followed by the keys that have replaced them. */
  readonly revocableBy: readonly string[];
}
