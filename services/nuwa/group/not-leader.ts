import { NuwaError } from '../contract.ts';
import type { Group } from './group.ts';

/** The error of a Nuwa follower for requests that only the Raft leader can handle, with the leader's address if it is known. */
export function notLeaderError(group: Group): NuwaError {
  const { id, leader } = group;
  const address = leader === undefined ? undefined : group.addressOf(leader);
  const leaderHint = leader === undefined ? 'no leader is known' : `${leader} leads, at ${address}`;
  return new NuwaError('NotLeader', `${id} does not lead; ${leaderHint}`, { details: { leader, address } });
}
