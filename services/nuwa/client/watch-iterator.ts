import { hasCode } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { CompactedError, NuwaEvent } from '../contract.ts';
import { bytesOf, type ChangeBatch, Follower } from '../core/client/feed.ts';

/** Delay before polling again if the server that answered has not yet reached the revision of the shared long poll. */
const BEHIND_MS = 20;

/**
 * What an iterator needs from `Watches`, which runs one long poll (a *feed*) for all watchers of a path. A watch starts after the revision that
 * `begin` resolves to. If the server has already discarded events that the watch needs, `compacted` makes the error.
 */
export interface WatchIteratorPort {
  begin: Promise<number | undefined>;
  /** The watch starts from now, so it is at or near the position of the feed. */
  fresh: boolean;
  signals: AbortSignal[];
  join(follower: Follower, watching: WatchIterator): boolean;
  leave(follower: Follower): void;
  poll(position: number, until: AbortSignal): Promise<ChangeBatch | undefined>;
  feedRevision(): number | undefined;
  compacted(position: number, cause: unknown, until: AbortSignal): Promise<CompactedError | undefined>;
}

const DONE = { done: true, value: undefined } as const;

/**
 * The iterator of one watch. Its `Follower` (a queue of events with a position) joins the feed, the long poll that all watchers of a path share.
 * While it is behind the feed, it polls by itself.
 */
export class WatchIterator implements AsyncIterator<NuwaEvent, undefined> {
  readonly #port: WatchIteratorPort;
  readonly #stopping = new AbortController();
  #follower: Follower | undefined;
  #onWake: (() => void) | undefined;
  /** The call of `next` that has not finished yet. */
  #pendingNext: Promise<IteratorResult<NuwaEvent, undefined>> | undefined;

  constructor(port: WatchIteratorPort) {
    this.#port = port;
    for (const signal of port.signals) {
      signal.addEventListener('abort', this.#end);
      if (signal.aborted) this.#end();
    }
  }

  next(): Promise<IteratorResult<NuwaEvent, undefined>> {
    // `next` was called again before the last call has finished; answer in order.
    if (this.#pendingNext) return this.#answer(this.#pendingNext);
    if (this.#stopping.signal.aborted) return Promise.resolve(DONE);
    const event = this.#follower?.take();
    return event ? Promise.resolve({ done: false, value: event }) : this.#answer();
  }

  async return(): Promise<IteratorResult<NuwaEvent, undefined>> {
    this.#end();
    return DONE;
  }

  /** Called when there are new events or the watcher has to poll by itself. */
  wake(): void {
    const waiting = this.#onWake;
    this.#onWake = undefined;
    waiting?.();
  }

  readonly #end = (): void => {
    for (const signal of this.#port.signals) signal.removeEventListener('abort', this.#end);
    if (this.#follower) this.#port.leave(this.#follower);
    this.#stopping.abort();
    this.wake();
  };

  #answer(before?: Promise<unknown>): Promise<IteratorResult<NuwaEvent, undefined>> {
    const turn = before ? before.then(ignore, ignore).then(() => this.#next()) : this.#next();
    const answer = turn.finally(() => {
      if (this.#pendingNext === answer) this.#pendingNext = undefined;
    });
    return (this.#pendingNext = answer);
  }

  async #next(): Promise<IteratorResult<NuwaEvent, undefined>> {
    try {
      const follower = (this.#follower ??= await this.#start());
      while (follower && !this.#stopping.signal.aborted) {
        const event = follower.take();
        if (event) return { done: false, value: event };
        if (follower.joined) await new Promise<void>((resolve) => (this.#onWake = resolve));
        else await this.#catchUp(follower);
      }
      return DONE;
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  async #start(): Promise<Follower | undefined> {
    const { begin, fresh, join } = this.#port;
    const revision = await begin;
    if (revision === undefined || this.#stopping.signal.aborted) return undefined;
    const follower = new Follower(revision);
    if (fresh) join(follower, this);
    return follower;
  }

  /** Polls for changes that the feed no longer has, then joins the feed when it has caught up. */
  async #catchUp(follower: Follower): Promise<void> {
    const { poll, join, feedRevision, compacted } = this.#port;
    const { signal } = this.#stopping;
    let batch: ChangeBatch | undefined;
    try {
      batch = await poll(follower.position, signal);
    } catch (error) {
      if (!hasCode(error, 'Compacted')) throw error;
      const failure = await compacted(follower.position, error, signal);
      if (failure) throw failure;
    }
    if (!batch || signal.aborted) return;
    follower.offer(batch, bytesOf(batch.events));
    if (join(follower, this)) return;
    if (batch.events.length === 0 && (feedRevision() ?? 0) > follower.position) await pause(BEHIND_MS, signal);
  }
}

function ignore(): void {}
