/**
 * Detects a primary that is partitioned from all its standbys, but still reaches Nuwa. It keeps its leader lock yet confirms no commit, so Patroni
 * does not fail over. The keeper must kill it before `wal_sender_timeout` expires, while Patroni still names a synchronous standby.
 */

/** Time without replies after which the primary is isolated. Standbys reply every 2 s. `Replies`: their last reply times, and when those changed. */
const REPLY_TIMEOUT_MS = 7_000;

export interface Replies {
  text: string | null;
  sinceMs: number;
}

export const trackReplies = (before: Replies | undefined, text: string | null, nowMs: number): Replies =>
  before?.text === text ? before : { text, sinceMs: nowMs };

/** With fewer than three instances, the primary continues without standbys, so it never counts as isolated. */
export function isIsolated(
  { sinceMs }: Replies,
  standbys: readonly { isSynchronous: boolean }[],
  instances: number,
  nowMs: number,
): boolean {
  return instances > 2 && standbys.length > 1 && standbys.some(({ isSynchronous }) => isSynchronous) && nowMs - sinceMs > REPLY_TIMEOUT_MS;
}
