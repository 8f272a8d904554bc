import type { Random } from '../../../base/random.ts';
import type { NuwaEvent } from '../../contract.ts';
import type { RaftLimits, RaftStored, RaftTiming, ServerId } from '../raft/types.ts';
import type { RingBounds } from '../tree/event-ring.ts';
import type { TreeState } from '../tree/state.ts';

/** Options of a `Member`, the pure state machine of one Nuwa server. `timing` and `limits` default to the constants below. */
export interface MemberOptions {
  id: ServerId;
  /** Identifies this start of the server in log entries and answers. Must grow with each start; the current time in milliseconds will do. */
  boot: number;
  stored: RaftStored;
  /** Contents of the newest snapshot, and the latest events before it. */
  loaded: { state: TreeState; events: readonly NuwaEvent[] };
  random: Random;
  timing?: RaftTiming;
  limits?: RaftLimits;
  /** How many events to keep for watchers that reconnect. @default MEMBER_RING */
  ring?: RingBounds;
}

export const TICK_MS = 25;
/** While a Raft group is idle ("rests"), a server handles ticks in batches: the leader REST_TICKS at once, a follower at most RESTED_TICKS_MAX. */
export const REST_TICKS = 8;
export const RESTED_TICKS_MAX = 10;
/** An election starts after 1 to 1.5 s without a heartbeat, several times a busy host's delay. A broken connection is noticed at once. */
export const MEMBER_TIMING: RaftTiming = { electionTicks: 40, heartbeatTicks: 4 };
/** Duration of a leader's lease, if leases are on: the shortest election timeout, minus a generous allowance for clock drift. */
export const LEASE_MS = 600;
/** `keptBytesMax`: bytes of compacted log entries that are kept for followers that lag behind. */
export const MEMBER_LIMITS: RaftLimits = { appendBytesMax: 1024 * 1024, inflightMax: 64, keptBytesMax: 16 * 1024 * 1024 };
/** Size of the buffer of recent events: a few minutes of heavy writing. */
export const MEMBER_RING: RingBounds = { eventsMax: 65_536, bytesMax: 64 * 1024 * 1024 };

/**
 * Ticks between followers' reports of live sessions, and between the leader's checks for expired ones. A session can outlive its TTL by this
 * interval, or by REST_TICKS while the group is idle.
 */
export const SESSION_TICKS = 4;
/** How often the leader looks for tree nodes to delete: expired TTL nodes and container nodes, as in ZooKeeper. */
export const REAP_TICKS = 40;
/**
 * Request timeouts, as multiples of the election timeout. HELD applies to a request that waits for a leader to be known, and to a read that waits for
 * its answer. SENT applies to a change that was sent to the leader.
 */
export const HELD_TIMEOUTS = 2;
export const SENT_TIMEOUTS = 4;
/** Ids of ReadIndex requests ("asks") start at `boot` times this factor, so that late answers to an earlier start match no request of this one. */
export const ASKS_PER_BOOT_UNIT = 1_000;
