import type { ServerId } from './types.ts';

/**
 * The size of a majority. Any two majorities of the same voters have a server in common, even if one server was added or removed in between (Raft
 * dissertation, section 4.1, figure 4.3). All of Raft's safety depends on that common server.
 */
export function majorityOf(voters: number): number {
  return (voters >> 1) + 1;
}

/** Whether a majority of the voters satisfies `agrees`. A group without voters has no majority. */
export function hasMajority(voters: readonly ServerId[], agrees: (id: ServerId) => boolean): boolean {
  let count = 0;
  for (const id of voters) if (agrees(id)) count++;
  return count >= majorityOf(voters.length);
}

const sorted: number[] = [];

/**
 * The largest value that a majority of the voters has reached. Called for every acknowledgement, so it sorts in a reused array. Insertion sort is
 * the fastest method for up to nine numbers.
 */
export function reachedByMajority(voters: readonly ServerId[], reachedBy: (id: ServerId) => number): number {
  const count = voters.length;
  if (count === 0) return 0;
  for (let i = 0; i < count; i++) {
    const value = reachedBy(voters[i]!);
    let at = i;
    for (; at > 0 && sorted[at - 1]! < value; at--) sorted[at] = sorted[at - 1]!;
    sorted[at] = value;
  }
  return sorted[majorityOf(count) - 1]!;
}
