import type { ServerStatus } from '../contract.ts';
import type { VoteGate } from './voting.ts';

/** Why a Nuwa server does not take part in its Raft group. `unwritable` and `refused` are permanent. */
export type DownReason = 'starting' | 'stopped' | 'unwritable' | 'refused';

/** The group refuses this server, because its files are not those that the group knows under its name. A restart does not help. */
export class RefusedByGroup extends Error {
  override readonly name = 'Refused';
}

/** The `part` field of a server's status: undefined if it takes part normally; `voteless` if it counts as a voter but may not vote. */
export function participationOf(down: DownReason | undefined, voting: VoteGate): ServerStatus['part'] {
  if (down === 'refused') return 'refused';
  if (down === 'starting') return 'waiting';
  return voting.problem === undefined ? undefined : 'voteless';
}

/** Resolves with the reason when the group refuses this server. `leaveSignal` aborts when the server leaves its group for any reason. */
export function untilRefused(leaveSignal: AbortSignal): Promise<string> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (leaveSignal.reason instanceof RefusedByGroup) resolve(leaveSignal.reason.message);
    };
    leaveSignal.addEventListener('abort', check);
    check();
  });
}
