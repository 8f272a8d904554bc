import type { Logger } from '../../base/log.ts';
import type { PeerMessage } from '../core/member/types.ts';
import { memberOf } from '../core/raft/members.ts';
import type { GroupConfig, ServerId } from '../core/raft/types.ts';
import type { Birth } from '../log/birth.ts';
import { RECOVERY_ADVICE } from '../log/damage.ts';

/**
 * Keeps a Nuwa server from voting until its birth record (the identity of its files, on disk) says that it may. So a server that lost its files, and
 * with them its earlier votes, cannot act as the voter that its group knows under its name. See core/founding.ts.
 */
export class VoteGate {
  readonly #id: ServerId;
  readonly #birth: Birth;
  readonly #log: Logger;
  /** A peer that wrongly takes this server for a voter. Only reported, since the peer may have missed that it was removed and added again. */
  #mistakenBy: ServerId | undefined;

  constructor(options: { id: ServerId; birth: Birth; log: Logger }) {
    this.#id = options.id;
    this.#birth = options.birth;
    this.#log = options.log;
  }

  /** Drops a peer's election messages while this server may not vote. `voter`: whether the peer believes that this server is a voter. */
  filterMessages(from: ServerId, messages: readonly PeerMessage[], voter: boolean): readonly PeerMessage[] {
    if (this.#birth.mayVote) return messages;
    if (voter && this.#mistakenBy === undefined) this.#log.error({ by: from, problem: this.#describeMistake(from) }, 'nuwa.mistaken');
    if (voter) this.#mistakenBy = from;
    return messages.filter((message) => !isElectionMessage(message));
  }

  /** Why this server must stop acting as a member, if so: its Raft log (`config`) lists it as a voter, but its birth record does not. */
  refusal(config: GroupConfig): string | undefined {
    return !this.#birth.mayVote && memberOf(config, this.#id)?.role === 'voter' ? this.#describeMistake('the log of its group') : undefined;
  }

  get problem(): string | undefined {
    return this.#mistakenBy !== undefined && !this.#birth.mayVote ? this.#describeMistake(this.#mistakenBy) : undefined;
  }

  #describeMistake(source: string): string {
    return `according to ${source}, ${this.#id} is a voter, but these are not the files of that voter. ${RECOVERY_ADVICE}`;
  }
}

function isElectionMessage(message: PeerMessage): boolean {
  return message.kind === 'raft' && (message.message.kind === 'vote' || message.message.kind === 'timeoutNow');
}
