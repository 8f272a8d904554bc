import { FeitianError } from '../base/errors.ts';

export const NUWA_CODES = [
  'NoNode',
  'NodeExists',
  'NotEmpty',
  'BadVersion',
  'BadPath',
  'ValueTooLarge',
  'NoSession', // the session is unknown or expired, and its ephemeral nodes are deleted
  'EphemeralChild', // an ephemeral node cannot have children
  'Compacted', // the requested revision is no longer kept (details.oldestRevision), or does not belong to this group (details.revision: the current one)
  'Unwritable', // this server can no longer write its log; its last changes may still turn out to be committed after a restart
  'StaleRequest', // a late copy of a request whose reply the client already has; nobody waits for this reply
  'Conflict', // a check of a transaction failed; details.operation is the index of the operation, from 0
  'BadArguments', // options that cannot be combined, such as ephemeral with a TTL
  'InvalidAcl', // an empty ACL, or one with an invalid scheme or identity
  'NoAuth', // the node's ACL does not allow this to the caller's identities
  'SessionMoved', // the session is now on another connection
  'BadPassword', // wrong password for an existing session
  'NotLeader', // only the leader can do this; details.leader and details.address, if known
  'BadMembers', // this change of the group is not possible now; the reason says why
  'NotHeld', // this client does not hold (or no longer holds) the lock, the leadership or its entry in the barrier
] as const;
export type NuwaCode = (typeof NUWA_CODES)[number];

export class NuwaError extends FeitianError<NuwaCode> {
  static readonly codes = NUWA_CODES;
}
