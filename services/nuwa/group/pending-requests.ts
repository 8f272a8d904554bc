import type { MemberEffects, WaitId } from '../core/member/types.ts';
import type { Reply } from '../core/tree/command.ts';
import type { GroupCounts } from './counts.ts';

export type OnReply = (reply: Reply | undefined) => void;
export type OnReadable = (ok: boolean) => void;
export type OnAlive = (lives: boolean | undefined) => void;

/**
 * A Nuwa server passes each client request to its state machine under an id, and the state machine later reports the result under that id. This class
 * keeps each request's callback in between, for changes, reads, session keepalives and admin requests. Each callback is called once: with the result,
 * or with `undefined` or `false` if the request is "lost", which means that its result is unknown.
 */
export class PendingRequests {
  #nextId: WaitId = 1;
  readonly #changes = new Map<WaitId, { answered: OnReply; sinceMs: number }>();
  /** All reads of one event-loop turn share an id, because they get the same result. */
  readonly #reads = new Map<WaitId, readonly OnReadable[]>();
  readonly #keepAlives = new Map<WaitId, OnAlive>();
  readonly #adminRequests = new Map<WaitId, (problem: string | undefined, lost: boolean) => void>();

  /** Registers pending changes. @returns the id of the first; the following ids count up from it */
  changes(answered: readonly OnReply[], sinceMs: number): WaitId {
    const firstId = this.#nextId;
    this.#nextId += answered.length;
    for (let i = 0; i < answered.length; i++) this.#changes.set(firstId + i, { answered: answered[i]!, sinceMs });
    return firstId;
  }

  reads(ready: readonly OnReadable[]): WaitId {
    this.#reads.set(this.#nextId, ready);
    return this.#nextId++;
  }

  keepAlive(lives: OnAlive): WaitId {
    this.#keepAlives.set(this.#nextId, lives);
    return this.#nextId++;
  }

  adminRequest(done: (problem: string | undefined, lost: boolean) => void): WaitId {
    this.#adminRequests.set(this.#nextId, done);
    return this.#nextId++;
  }

  /** Passes a change's reply to its callback. @returns when the request arrived, on the monotonic clock */
  answered(id: WaitId, reply: Reply): number {
    const { answered, sinceMs } = this.#changes.get(id)!;
    this.#changes.delete(id);
    answered(reply);
    return sinceMs;
  }

  readable(id: WaitId): number {
    const reads = this.#reads.get(id)!;
    this.#reads.delete(id);
    for (const ready of reads) ready(true);
    return reads.length;
  }

  alive(id: WaitId, lives: boolean): void {
    const callback = this.#keepAlives.get(id);
    this.#keepAlives.delete(id);
    callback?.(lives);
  }

  done(id: WaitId, problem: string | undefined): void {
    const callback = this.#adminRequests.get(id);
    this.#adminRequests.delete(id);
    callback?.(problem, false);
  }

  lost(id: WaitId): void {
    const change = this.#changes.get(id);
    const reads = this.#reads.get(id);
    const lives = this.#keepAlives.get(id);
    const done = this.#adminRequests.get(id);
    for (const waiting of [this.#changes, this.#reads, this.#keepAlives, this.#adminRequests]) waiting.delete(id);
    change?.answered(undefined);
    for (const ready of reads ?? []) ready(false);
    lives?.(undefined);
    done?.(undefined, true);
  }

  /** Passes the results of one step of the state machine to the waiting clients. */
  settle({ replies, readable, alive, done, lost }: MemberEffects, nowMs: number, counts: GroupCounts): void {
    for (const { id, reply } of replies) counts.commit.observe(nowMs - this.answered(id, reply));
    for (const id of readable) this.readable(id);
    for (const { id, lives } of alive) this.alive(id, lives);
    for (const { id, problem } of done) this.done(id, problem);
    for (const id of lost) {
      counts.unanswered++;
      this.lost(id);
    }
  }

  loseAll(): void {
    for (const waiting of [this.#changes, this.#reads, this.#keepAlives, this.#adminRequests])
      for (const id of [...waiting.keys()]) this.lost(id);
  }
}
