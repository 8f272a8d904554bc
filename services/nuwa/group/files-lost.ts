import type { ClaimAnswer } from '../core/founding.ts';
import type { ServerId } from '../core/raft/types.ts';
import { RECOVERY_ADVICE } from '../log/damage.ts';

/**
 * The server `id` started with new files, and its peer `by` refused it: it may have voted before it lost its old files, or is set up for another
 * group.
 */
export class FilesLost extends Error {
  override readonly name = 'FilesLost';

  constructor(id: ServerId, peer: ServerId, answer: ClaimAnswer) {
    super(`${id} is refused by ${peer}: ${whyOf(id, peer, answer)}`);
  }
}

function whyOf(id: ServerId, peer: ServerId, answer: ClaimAnswer): string {
  if (answer.kind === 'otherGroup') {
    const state = answer.members.length === 0 ? 'waits to be added to one' : `was started for the group ${answer.members.join(', ')}`;
    return `the servers are configured with different groups; ${peer} ${state}. Start all servers of a new group with the same --nuwa-members`;
  }
  return `the group already exists, and these are not the files of its server ${id}. ${RECOVERY_ADVICE}`;
}
