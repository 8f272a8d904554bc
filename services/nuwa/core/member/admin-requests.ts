import type { ServerId } from '../raft/types.ts';
import type { MemberEffects, WaitId } from './types.ts';

/**
 * Tracks an administrator's pending requests to a Nuwa server: a membership change waits for its commit, a leadership transfer for the new leader.
 * The server answers a request once its id is in `effects.done`, or in `effects.lost` if its outcome cannot be known.
 */
export class AdminRequests {
  #changes: { id: WaitId; index: number }[] = [];
  #transfer: { id: WaitId; to: ServerId; sinceTick: number } | undefined;

  trackChange(id: WaitId, index: number): void {
    this.#changes.push({ id, index });
  }

  trackTransfer(id: WaitId, to: ServerId, tick: number): void {
    this.#transfer = { id, to, sinceTick: tick };
  }

  onApplied(index: number, effects: MemberEffects): void {
    if (this.#changes.length === 0) return;
    for (const { id } of this.#changes.filter((each) => each.index <= index)) effects.done.push({ id });
    this.#changes = this.#changes.filter((each) => each.index > index);
  }

  /** After a change of leader, the result of a membership change is unknown, while a transfer is decided. */
  leaderChanged(leader: ServerId | undefined, effects: MemberEffects): void {
    for (const { id } of this.#changes) effects.lost.push(id);
    this.#changes = [];
    if (!this.#transfer || leader === undefined) return;
    const { id, to } = this.#transfer;
    this.#transfer = undefined;
    effects.done.push(leader === to ? { id } : { id, problem: `${leader} was elected in place of ${to}` });
  }

  /** Gives up on a transfer that started before this tick. */
  giveUpBefore(tick: number, effects: MemberEffects): void {
    if (!this.#transfer || this.#transfer.sinceTick >= tick) return;
    const { id, to } = this.#transfer;
    this.#transfer = undefined;
    effects.done.push({ id, problem: `${to} did not take over in time` });
  }
}
