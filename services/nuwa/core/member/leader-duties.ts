import { SessionClock } from '../session-clock.ts';
import type { Command } from '../tree/command.ts';
import { dueForReaping } from '../tree/reap.ts';
import type { TreeState } from '../tree/state.ts';
import type { Now } from './types.ts';

/**
 * The leader's background work: it tracks the last keep-alive of each session, closes expired sessions, and deletes expired TTL and container nodes,
 * all through normal commands. Each new leader starts afresh and gives every session its full TTL, since it knows no earlier keep-alives.
 */
export class LeaderDuties {
  readonly #clock = new SessionClock();
  #reaping = false;
  touch(state: TreeState, sessions: readonly string[], now: Now): void {
    for (const session of sessions) this.#clock.touch(state, session, now.monotonicMs);
  }

  /** Renews the session. @returns false if it is closed or about to be */
  renew(state: TreeState, session: string, now: Now): boolean {
    return this.#clock.touch(state, session, now.monotonicMs);
  }

  onApplied(state: TreeState, command: Command, now: Now): void {
    if (command.kind === 'openSession') this.#clock.touch(state, command.session, now.monotonicMs);
    else if (command.kind === 'closeSession') this.#clock.onClosed(command.session);
  }

  dueSessions(state: TreeState, now: Now, everyMs: number): Command[] {
    return this.#clock.due(state, now.monotonicMs, everyMs).map((session) => ({ kind: 'closeSession', session, why: 'expired' }));
  }

  /** Returns commands that delete (reap) expired nodes; none while earlier deletions are in progress. */
  dueNodes(state: TreeState, now: Now): Command[] {
    if (this.#reaping) return [];
    const due = dueForReaping(state, now.wallMs);
    this.#reaping = due.length > 0;
    return due;
  }

  /** Called when commands of `dueSessions` or `dueNodes` were applied or failed. Failed ones become due again later. */
  onCommandsEnded(commands: readonly Command[]): void {
    for (const command of commands) {
      if (command.kind === 'reap') this.#reaping = false;
      else if (command.kind === 'closeSession') this.#clock.onClosed(command.session);
    }
  }
}
