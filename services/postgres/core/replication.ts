/**
 * Decides how many standbys must have a commit. Patroni runs in quorum mode: a commit waits for any `count` of the standbys that stream, or for all
 * of them if there are fewer. So the loss of a standby holds up no commit, and one that is still being cloned does not count.
 */

export interface Replication {
  count: number;
  /** Commits wait even if no standby is left, so that none is ever on one disk only. */
  isStrict: boolean;
}

/** A group becomes strict only once it can spare a standby. Otherwise writes could block for as long as the first clones take. */
export const replicationFor = (hosts: number, streaming: number, wasStrict: boolean): Replication => ({
  count: Math.max(1, Math.floor((hosts - 1) / 2)),
  isStrict: hosts > 2 && (wasStrict || streaming > 1),
});
