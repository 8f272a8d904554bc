import type { NuwaEvent, ServerStatus } from '../contract.ts';
import type { MemberStatus } from '../core/member/types.ts';
import type { MemberChange, ServerId } from '../core/raft/types.ts';
import type { Command, Reply } from '../core/tree/command.ts';
import type { EventRing } from '../core/tree/event-ring.ts';
import type { TreeState } from '../core/tree/state.ts';

/**
 * The interface of a Nuwa server's Raft group for the code that serves clients: the Kuafu operations (ops/) and the ZooKeeper protocol. It uses
 * callbacks, because at tens of thousands of changes per second, promises would take a tenth of the time. Callbacks run in log order. All those of a
 * batch (one log entry) run in one turn of the event loop, after the whole batch was applied and after `onEvents`.
 */
export interface NuwaGroup {
  readonly id: ServerId;
  /** False if this server can no longer write its files. It then only answers stale reads. */
  readonly writable: boolean;
  /** The applied state. Read only, and only within the turn in which you got it. */
  readonly state: TreeState;
  readonly events: EventRing;
  /** Submits a change. `answered` gets undefined if the result is unknown, because the leader changed or there is none. */
  submit(command: Command, answered: (reply: Reply | undefined) => void): void;
  /** `ready(true)`: the tree can be read within this turn, and the result is linearizable. `ready(false)`: the group cannot be reached. */
  read(ready: (ok: boolean) => void): void;
  /** Renews the session for its full TTL. `answered` gets whether the session exists, or undefined if the group cannot be reached. */
  keepAlive(session: string, answered: (lives: boolean | undefined) => void): void;
  /** Renews the session without a reply. The leader is told within 100 ms. */
  touch(session: string): void;
  /** Called with the changes of each batch, after the whole batch was applied. Returns a function that removes the listener. */
  onEvents(listener: (events: readonly NuwaEvent[]) => void): () => void;
  /** The tree was replaced by a later one, and some changes in between are unknown. Watchers must read everything again. */
  onEventsMissed(listener: () => void): () => void;
  /** Rejects with NuwaError NotLeader or BadMembers. */
  changeMembers(change: MemberChange): Promise<void>;
  transferLeadership(to: ServerId): Promise<void>;
  status(): MemberStatus & Pick<ServerStatus, 'snapshotIndex' | 'logBytes' | 'writable' | 'part' | 'problems'>;
}
