/**
 * Decides which replicas of a random-access file's chunk can be trusted. Two numbers tell them apart, on the replica and in the chunk's database row:
 * The **stamp** is a write sequence number. It says whether a replica is *complete*, that is, has every acknowledged write. The writer gives each
 * write a higher stamp, a replica keeps the highest, and the writer reports it to a master soon after. A disk that was rolled back to a snapshot has
 * a lower stamp. Its replica is *stale*: it is never read or copied from.
 *
 * The **version** says whether a replica is *current*. A master increases it to fence writes in flight, and when the replicas change. A replica whose
 * server was down then keeps the old version, and stays in the rows. No write is acknowledged without it, so it is still complete, and may become the
 * last copy. But it may differ in writes that were never acknowledged. So it is made equal to a current replica before it gets the version.
 */
export interface ReplicaState {
  node: string;
  version: number;
  /** Absent from servers without stamps. */
  stamp?: number | undefined;
  end: number;
  digest: number;
}

/** The version and stamp in the chunk's row. */
export interface VersionAndStamp {
  version: number;
  stamp: number;
}

export function isComplete({ version, stamp }: ReplicaState, row: VersionAndStamp): boolean {
  if (stamp === undefined) return true;
  if (stamp > 0) return stamp >= row.stamp;
  // A replica without a stamp is an unfinished copy, or was last written by a server without stamps. The first stamp raises the version.
  return version === row.version || (version > 0 && row.stamp === 0);
}

/** The complete replicas with the highest version. All others are made equal to these. */
export function repairSources(states: readonly ReplicaState[], row: VersionAndStamp): ReplicaState[] {
  const complete = states.filter((state) => isComplete(state, row));
  const version = Math.max(...complete.map((state) => state.version));
  return complete.filter((state) => state.version === version);
}

/** Whether a repair must first raise the chunk's version. `isSomeSilent`: the server of another replica does not answer. */
export function needsNewVersion(states: readonly ReplicaState[], row: VersionAndStamp, isSomeSilent: boolean): boolean {
  const [source] = repairSources(states, row);
  if (!source) return false;
  // The silent replica may have the row's version with other bytes.
  if (isSomeSilent && source.version < row.version) return true;
  // A replica can only be repaired while it takes no writes.
  return states.some((state) => state.version === row.version && !isComplete(state, row));
}

/** Chooses the replica whose content is kept after a writer failed: the one with the highest stamp, and among those the most common content. */
export function latestReplica(states: readonly ReplicaState[]): ReplicaState | undefined {
  const votes = ({ digest }: ReplicaState): number => states.filter((other) => other.digest === digest).length;
  return [...states].sort((a, b) => (b.stamp ?? 0) - (a.stamp ?? 0) || votes(b) - votes(a))[0];
}
