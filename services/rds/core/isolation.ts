/**
 * A primary that reaches Nuwa and its clients, but none of its standbys, keeps its lock and confirms no commit. Patroni does not fail over then. So the keeper
 * gives up, as long as Patroni still names the synchronous standby, which it does until `wal_sender_timeout`.
 */

/** Standbys reply every 2 s. */
const SILENT_MS = 7_000;

export interface Replies {
  text: string | null;
  sinceMs: number;
}

export const noteReplies = (before: Replies | undefined, text: string | null, nowMs: number): Replies =>
  before?.text === text ? before : { text, sinceMs: nowMs };

/** With fewer than three instances, the primary goes on alone. */
export function isIsolated(
  { sinceMs }: Replies,
  standbys: readonly { isSynchronous: boolean }[],
  instances: number,
  nowMs: number,
): boolean {
  return instances > 2 && standbys.length > 1 && standbys.some(({ isSynchronous }) => isSynchronous) && nowMs - sinceMs > SILENT_MS;
}
