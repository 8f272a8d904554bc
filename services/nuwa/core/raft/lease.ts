import { reachedByMajority } from './quorum.ts';
import type { LeaderState, Server } from './server.ts';

/**
 * Reads under a lease (Raft dissertation, section 6.4.1). Servers that answered a heartbeat give no votes for an election timeout. So for slightly
 * less than that time after a heartbeat was sent, no other leader can be elected, and this one may answer reads without asking the others. Unlike the
 * rest of Raft, this needs clocks that run at nearly the same rate, so it is off by default (`RaftTiming.leaseMs`).
 *
 * If leases are on, voters must keep their side of the promise: a follower that lost the connection to its leader still waits for its election
 * timeout, and a server that was just started gives no votes for an election timeout, because it does not know which leader it heard before. A leader
 * that transfers leadership gives up its lease, because its successor is then elected without that wait.
 *
 * Time is measured with the monotonic clock, not in ticks. A process that was suspended misses ticks, and would overestimate its lease.
 */
export class Lease {
  /** Heartbeat rounds that no majority has answered yet, with their start times; ascending. */
  #openRounds: { round: number; atMs: number }[] = [];
  #untilMs = Number.NEGATIVE_INFINITY;
  #givenUp = false;

  onRoundStarted(round: number, atMs: number): void {
    this.#openRounds.push({ round, atMs });
    if (this.#openRounds.length > ROUNDS_MAX) this.#openRounds.shift();
  }

  onRoundAnswered(round: number, leaseMs: number): void {
    while (this.#openRounds.length > 0 && this.#openRounds[0]!.round <= round) this.#untilMs = this.#openRounds.shift()!.atMs + leaseMs;
  }

  giveUp(): void {
    this.#givenUp = true;
  }

  holds(nowMs: number): boolean {
    return !this.#givenUp && nowMs < this.#untilMs;
  }
}

/** Cap on unanswered rounds. It is reached only if no server answers. */
const ROUNDS_MAX = 64;

export function usesLeases({ timing }: Server): boolean {
  return (timing.leaseMs ?? 0) > 0;
}

/** Called for each answer: the lease starts with the latest round that a majority has answered. */
export function renewLease(server: Server, leading: LeaderState): void {
  if (!usesLeases(server)) return;
  const round = reachedByMajority(server.voters, (id) => (id === server.id ? leading.round : leading.progress.get(id)!.ackedRound));
  leading.lease.onRoundAnswered(round, server.timing.leaseMs!);
}
