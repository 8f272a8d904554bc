import { assertInvariant } from '../../../base/assert.ts';
import { applyChange } from './change.ts';
import type { Applied, Command, EntryPosition, Reply, Write } from './command.ts';
import type { TreeEdit } from './edit.ts';
import { applyReap } from './reap.ts';
import { refused } from './refused.ts';
import { discardRepliesBelow, recallReply, rememberReply } from './replies.ts';
import { closeSession, openSession } from './sessions.ts';
import type { TreeState } from './state.ts';
import { applyTransaction } from './transaction.ts';

/**
 * The only function that changes Nuwa's tree of nodes. It applies the commands of one Raft log entry, which share its index and time. An entry may
 * have no commands. Deterministic: the same entries produce the same state, replies and events on every server. So anything that differs between
 * servers is kept elsewhere: watchers, session deadlines, and the current time. `reap` deletes an empty container or expired TTL node. Replies are
 * stored for retries, by a write's `request` number (0: never retried), until the client has them (`settled`).
 */
export function applyBatch(state: TreeState, commands: readonly Command[], entry: EntryPosition): Applied[] {
  assertInvariant(entry.index === state.index + 1, `entry ${entry.index} after ${state.index}`);
  state.index = entry.index;
  return commands.map((command) => {
    const edit: TreeEdit = { state, nowMs: entry.nowMs, events: [] };
    const revisionBefore = state.revision;
    const reply = applyCommand(edit, command);
    assertInvariant(edit.events.length === state.revision - revisionBefore, 'one event per revision');
    return { reply, events: edit.events };
  });
}

function applyCommand(edit: TreeEdit, command: Command): Reply {
  switch (command.kind) {
    case 'openSession':
      return openSession(edit.state, command);
    case 'closeSession':
      return closeSession(edit, command);
    case 'reap':
      return applyReap(edit, command);
    default:
      return applyWriteOnce(edit, command);
  }
}

function applyWriteOnce(edit: TreeEdit, write: Write): Reply {
  const { state } = edit;
  const session = state.sessions.get(write.session);
  if (!session) return refused(state, 'NoSession', `session ${write.session} is unknown or expired`);
  // A stale request, sent before the client moved its session to another server.
  if (write.connection !== undefined && write.connection !== session.connection)
    return refused(state, 'SessionMoved', `session ${write.session} is on another connection`);
  discardRepliesBelow(session, write.settled);
  const storedReply = write.request === 0 ? undefined : recallReply(state, session, write.request);
  if (storedReply) return storedReply;
  const reply = write.kind === 'transaction' ? applyTransaction(edit, session, write, write) : applyChange(edit, session, write, write);
  if (write.request !== 0) rememberReply(session, write.request, reply);
  return reply;
}
