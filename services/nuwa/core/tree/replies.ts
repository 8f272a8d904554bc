import type { Reply } from './command.ts';
import { refused } from './refused.ts';
import type { Session, TreeState } from './state.ts';

/**
 * Maximum number of replies that Nuwa stores per session. If a reply is lost after its change was applied, the client repeats the change with the
 * same request number, and must get the first reply instead of causing a second change. With each request, the client says up to which number it has
 * all replies (`settled`). A client that respects its window (`REQUESTS_AHEAD_MAX`, half of this limit) never loses a reply.
 */
export const REPLIES_MAX = 1_024;

/** The stored reply to this request, if there is one. */
export function recallReply(state: TreeState, session: Session, request: number): Reply | undefined {
  if (request >= session.settled) return session.replies.get(request);
  return refused(state, 'StaleRequest', `a late copy of request ${request}; requests before ${session.settled} are already answered`);
}

export function rememberReply(session: Session, request: number, reply: Reply): void {
  session.replies.set(request, reply);
  if (session.replies.size <= REPLIES_MAX) return;
  discardRepliesBelow(session, Math.min(...session.replies.keys()) + 1);
}

/** Discards the stored replies to requests below the number `settled`, which the client has received. */
export function discardRepliesBelow(session: Session, settled: number): void {
  if (settled <= session.settled) return;
  session.settled = settled;
  for (const request of session.replies.keys()) if (request < settled) session.replies.delete(request);
}
