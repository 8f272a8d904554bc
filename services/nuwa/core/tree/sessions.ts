import { copyString } from './bytes.ts';
import type { CloseSession, Done, OpenSession, Refused } from './command.ts';
import { removeNode, type TreeEdit } from './edit.ts';
import { lastName, parentPath } from './path.ts';
import { refused } from './refused.ts';
import { newSession, nodeAt, sortNames, type TreeState } from './state.ts';

/**
 * Applies the log command that opens a client's session. If the session is already open, the command is a retry or a reconnect: the password (of
 * ZooKeeper clients) and the key that opened it (`holder`) must match, and only the connection is updated. With `again`, no session is created.
 */
export function openSession(state: TreeState, command: OpenSession): Done | Refused {
  const { session: id, ttlMs, creator, password, holder, connection, again = false } = command;
  const existing = state.sessions.get(id);
  if (existing && !samePassword(existing.password, password))
    return refused(state, 'BadPassword', `session ${id} has a different password`);
  if (existing && existing.holder !== undefined && existing.holder !== holder)
    return refused(state, 'NoSession', `session ${id} belongs to another key`);
  if (!existing && again) return refused(state, 'NoSession', `session ${id} is unknown or expired`);
  if (existing && connection !== undefined) existing.connection = connection;
  if (!existing) {
    const session = newSession({
      id: copyString(id),
      ttlMs,
      creator: copyString(creator),
      password: password && new Uint8Array(password),
      holder: holder && copyString(holder),
    });
    session.connection = connection ?? 0;
    state.sessions.set(session.id, session);
  }
  return { kind: 'done', revision: state.revision };
}

/** Closes a session, at its client's request or on expiry, and deletes its ephemeral nodes. Does nothing if it is already closed. */
export function closeSession(edit: TreeEdit, { session: id }: CloseSession): Done {
  const { state } = edit;
  const session = state.sessions.get(id);
  if (session) {
    for (const path of sortNames(session.ephemerals)) removeNode(edit, nodeAt(state, parentPath(path))!, path, lastName(path));
    state.sessions.delete(id);
  }
  return { kind: 'done', revision: state.revision };
}

export function samePassword(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return one.length === other.length && one.every((byte, i) => byte === other[i]);
}
