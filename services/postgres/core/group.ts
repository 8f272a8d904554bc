/** Derives the state of the group from what each Patroni reports, and from Patroni's nodes in Nuwa. */

/** Patroni's answer to `GET /primary`. `isPrimary`: its status was 200. */
export interface PatroniStatus {
  isPrimary: boolean;
  state: string;
  pending_restart?: boolean;
  xlog?: { location?: number; replayed_location?: number };
  replication?: { application_name: string; state: string }[];
}

/** Patroni's node `sync`. A failover needs `quorum + 1` of the standbys that it lists, because one of any so many has every acknowledged commit. */
export interface SyncState {
  leader?: string | null;
  sync_standby?: string | null;
  quorum?: number;
}

export interface PostgresMember {
  name: string;
  /** `waiting`: its Postgres is starting, catching up or without a primary. `down`: its Patroni does not answer. */
  state: 'primary' | 'streaming' | 'cloning' | 'waiting' | 'down';
  /** The standby streams, confirms commits and may take over. */
  isSynchronous: boolean;
  lagBytes?: number;
}

export interface PostgresGroup {
  primary: string | undefined;
  members: PostgresMember[];
  /** False without a primary, and while commits wait for a standby that is not there. */
  acceptsWrites: boolean;
  /** How many instances may fail at once, so that every acknowledged commit stays and writes resume. Nuwa needs its majority too. */
  survives: number;
}

export const votersOf = ({ sync_standby }: SyncState): string[] => (sync_standby ? sync_standby.split(',') : []);

/** `statuses` has an entry for each control host. */
export function groupOf(statuses: ReadonlyMap<string, PatroniStatus | undefined>, sync: SyncState, isStrict: boolean): PostgresGroup {
  const primaries = [...statuses].filter(([, status]) => status?.isPrimary);
  const [primary, ofPrimary] = primaries.find(([name]) => name === sync.leader) ?? primaries[0] ?? [];
  const members = [...statuses].map(([name, status]): PostgresMember => {
    if (name === primary) return { name, state: 'primary', isSynchronous: false };
    if (!status) return { name, state: 'down', isSynchronous: false };
    const [written, applied] = [ofPrimary?.xlog?.location, status.xlog?.replayed_location];
    const lag = written && applied ? { lagBytes: Math.max(0, written - applied) } : {};
    if (applied && ofPrimary?.replication?.some((each) => each.application_name === name && each.state === 'streaming'))
      return { name, state: 'streaming', isSynchronous: sync.leader === primary && votersOf(sync).includes(name), ...lag };
    return { name, state: status.state === 'creating replica' ? 'cloning' : 'waiting', isSynchronous: false, ...lag };
  });
  const spare = members.filter(({ state }) => state === 'streaming').length - Number(isStrict);
  const voters = members.filter(({ isSynchronous }) => isSynchronous).length;
  const survives = Math.max(0, Math.min(voters - (sync.quorum ?? 0), spare));
  return { primary, members, acceptsWrites: primary !== undefined && spare >= 0, survives };
}
