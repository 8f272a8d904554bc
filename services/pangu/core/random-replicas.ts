/**
 * Decides which replicas of a random-access file's chunk can be trusted. Each replica and the chunk's database row have two counters.
 *
 * The **stamp** says whether a replica is *complete*, that is, has every acknowledged write. The writer gives each write a higher stamp, a replica
 * keeps the highest, and the writer reports it to a master soon after. A replica on a rolled-back disk has a lower one, and is never read or copied.
 *
 * The **version** says whether a replica is *current*. A master raises it to fence writes in flight, and when the replicas change. A replica whose
 * server was down then keeps the old version, and stays in the database. No write is acknowledged without it, so it is still complete, and may become
 * the last copy. But it may differ in unacknowledged writes, so it is made equal to a current replica before it gets the new version.
 */
export interface ReplicaState {
  node: string;
  version: number;
  stamp: number;
  end: number;
  digest: number;
}

/** The chunk's row in the database. In `ReplicaState` above, `digest` is a checksum of the replica's content. */
export interface VersionAndStamp {
  version: number;
  stamp: number;
}

export function isComplete({ version, stamp }: ReplicaState, row: VersionAndStamp): boolean {
  if (stamp > 0) return stamp >= row.stamp;
  // Stamp 0 means an unfinished copy, or a last write by a server that predates stamps. A chunk's first stamp raises its version.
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
  // The unreachable replica may have the row's version, but other bytes than the source.
  if (isSomeSilent && source.version < row.version) return true;
  // An incomplete replica with the current version still accepts writes, and can be repaired only once they are fenced.
  return states.some((state) => state.version === row.version && !isComplete(state, row));
}

/** Chooses the replica whose content is kept after a writer failed: the one with the highest stamp, and among those the most common content. */
export function latestReplica(states: readonly ReplicaState[]): ReplicaState | undefined {
  const votes = ({ digest }: ReplicaState): number => states.filter((other) => other.digest === digest).length;
  return [...states].sort((a, b) => b.stamp - a.stamp || votes(b) - votes(a))[0];
}
