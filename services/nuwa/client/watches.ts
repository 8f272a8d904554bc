import { setMaxListeners } from 'node:events';
import { backoffMs } from '../../base/backoff.ts';
import { hasCode } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { CompactedError, type NodesSnapshot, type NuwaEvent, POLL_WAIT_MS_MAX } from '../contract.ts';
import { type ChangeBatch, Feed, type Follower } from '../core/client/feed.ts';
import { isOutage, type NuwaRpc, TRY_TIMEOUT_MS } from './rpc.ts';
import { type Depth, takeSnapshot } from './snapshot.ts';
import { WatchIterator } from './watch-iterator.ts';

export interface WatchOptions {
  recursive?: boolean;
  /** Start after this revision. @default now */
  afterRevision?: number;
  signal?: AbortSignal;
  /** What the snapshot of a CompactedError contains. @default the node, or everything below it if recursive */
  depth?: Depth;
}

/** Additional time for the reply to a poll, and for a server to restart. */
const MARGIN_MS = 10_000;
/** Delay between a failed call to a server and moving the polls to another server. By then the client has found one that answers. */
const MOVE_MS = 250;
const OUTAGE_BACKOFF = { maxMs: 1_000 };

interface SharedFeed {
  readonly feed: Feed;
  /** Stops the feed's polling loop. */
  readonly stopping: AbortController;
}

/**
 * A client's watches. They are long polls, which any server can answer. All watchers of a path share one poll, a `Feed`, in which each has a
 * `Follower` (its queue and revision). The servers keep the changes, so a broken connection or a new server neither loses nor repeats any.
 */
export class Watches {
  readonly #rpc: NuwaRpc;
  readonly closing: AbortSignal;
  readonly #seenRevision: () => number;
  readonly #feeds = new Map<string, SharedFeed>();
  readonly #watching = new Map<Follower, WatchIterator>();
  /** One controller for each pending long poll. Aborting it causes a new poll to be sent. */
  readonly #longPolls = new Set<AbortController>();
  #moving = false;
  /** Snapshots that are being read. Watchers that fell behind together share one. */
  readonly #snapshots = new Map<string, Promise<NodesSnapshot>>();

  /** `seenRevision`: the highest revision that this client has seen. "From now on" never starts before it, even if the server lags behind. */
  constructor(rpc: NuwaRpc, closing: AbortSignal, seenRevision: () => number = () => 0) {
    this.#rpc = rpc;
    this.closing = closing;
    this.#seenRevision = seenRevision;
    setMaxListeners(0, closing);
  }

  get closed(): boolean {
    return this.closing.aborted;
  }

  watch(path: string, options: WatchOptions = {}): AsyncIterable<NuwaEvent> {
    const { recursive = false, afterRevision, signal, depth = recursive ? 'all' : 'node' } = options;
    const revisionAtCall = this.#seenRevision();
    // "From now on" means from this call, not from the first iteration.
    const begin =
      afterRevision !== undefined
        ? Promise.resolve(afterRevision)
        : this.#begin(path, recursive, signal).then((revision) =>
            revision === undefined ? undefined : Math.max(revisionAtCall, revision),
          );
    begin.catch(() => {}); // The iterator reports the error.
    return {
      [Symbol.asyncIterator]: () =>
        new WatchIterator({
          begin,
          fresh: afterRevision === undefined,
          signals: signal ? [signal, this.closing] : [this.closing],
          join: (follower, iterator) => this.#join(path, recursive, follower, iterator),
          leave: (follower) => this.#leave(path, recursive, follower),
          poll: (position, until) => this.#poll(path, recursive, position, 0, until),
          feedRevision: () => this.#feeds.get(keyOf(path, recursive))?.feed.revision,
          compacted: (position, cause, until) => this.#compacted(path, depth, position, cause, until),
        }),
    };
  }

  /** Moves waiting polls to another server. The current one may be dead, hanging, or cut off from its group. */
  move(): void {
    if (this.#moving || this.#longPolls.size === 0) return;
    this.#moving = true;
    setTimeout(() => {
      this.#moving = false;
      for (const wait of this.#longPolls) wait.abort();
    }, MOVE_MS).unref();
  }

  snapshot(path: string, depth: Depth): Promise<NodesSnapshot> {
    const key = `${depth} ${path}`;
    const known = this.#snapshots.get(key);
    if (known) return known;
    const taken = takeSnapshot(this.#rpc, path, depth, this.closing).finally(() => this.#snapshots.delete(key));
    this.#snapshots.set(key, taken);
    return taken;
  }

  async #begin(path: string, recursive: boolean, signal: AbortSignal | undefined): Promise<number | undefined> {
    return (await this.#poll(path, recursive, undefined, 0, signal ?? this.closing))?.revision;
  }

  /** Repeats until a server answers. Returns undefined when `until` aborts or the client is closed. Errors: Compacted, BadPath. */
  async #poll(
    path: string,
    recursive: boolean,
    afterRevision: number | undefined,
    waitMs: number,
    until: AbortSignal,
  ): Promise<ChangeBatch | undefined> {
    for (let tries = 1; !until.aborted && !this.closing.aborted; tries++) {
      try {
        const timeoutMs = waitMs + MARGIN_MS;
        return await this.#rpc.poll(
          { path, recursive, afterRevision, waitMs },
          // If the server hangs, the session's next keep-alive fails, and `move` is called.
          { timeoutMs, tryTimeoutMs: waitMs + TRY_TIMEOUT_MS, patient: waitMs > 0, signal: until },
        );
      } catch (error) {
        if (until.aborted) return undefined;
        if (!isOutage(error)) throw error;
        await pause(backoffMs(tries, systemRandom, OUTAGE_BACKOFF), until);
      }
    }
    return undefined;
  }

  #join(path: string, recursive: boolean, follower: Follower, iterator: WatchIterator): boolean {
    const key = keyOf(path, recursive);
    const known = this.#feeds.get(key);
    const shared = known ?? { feed: new Feed(), stopping: new AbortController() };
    if (!shared.feed.join(follower)) return false;
    this.#watching.set(follower, iterator);
    if (!known) {
      this.#feeds.set(key, shared);
      void this.#run(path, recursive, key, shared);
    }
    return true;
  }

  #leave(path: string, recursive: boolean, follower: Follower): void {
    this.#watching.delete(follower);
    const key = keyOf(path, recursive);
    const shared = this.#feeds.get(key);
    if (!shared) return;
    shared.feed.leave(follower);
    this.#endIfUnused(key, shared);
  }

  async #run(path: string, recursive: boolean, key: string, shared: SharedFeed): Promise<void> {
    const { feed, stopping } = shared;
    const wake = (follower: Follower): void => this.#watching.get(follower)?.wake();
    const abort = (): void => stopping.abort();
    this.closing.addEventListener('abort', abort);
    if (this.closing.aborted) abort();
    try {
      while (!stopping.signal.aborted) {
        const batch = await this.#longPoll(path, recursive, feed.revision!, stopping.signal);
        if (batch) feed.publish(batch, wake);
        this.#endIfUnused(key, shared); // The feed may have dropped its last follower for being too slow.
      }
    } catch {
      // Each watcher then polls by itself and gets the error in its own loop.
    } finally {
      this.closing.removeEventListener('abort', abort);
      if (this.#feeds.get(key) === shared) this.#feeds.delete(key);
      feed.end(wake);
    }
  }

  /** A poll that waits for changes. Returns undefined when it was ended early. */
  async #longPoll(path: string, recursive: boolean, position: number, until: AbortSignal): Promise<ChangeBatch | undefined> {
    const wait = new AbortController();
    const abort = (): void => wait.abort();
    until.addEventListener('abort', abort);
    this.#longPolls.add(wait);
    try {
      return await this.#poll(path, recursive, position, POLL_WAIT_MS_MAX, wait.signal);
    } finally {
      this.#longPolls.delete(wait);
      until.removeEventListener('abort', abort);
    }
  }

  #endIfUnused(key: string, shared: SharedFeed): void {
    if (shared.feed.size > 0) return;
    shared.stopping.abort();
    if (this.#feeds.get(key) === shared) this.#feeds.delete(key);
  }

  async #compacted(path: string, depth: Depth, position: number, cause: unknown, until: AbortSignal): Promise<CompactedError | undefined> {
    const details: Record<string, unknown> = hasCode(cause, 'Compacted') ? { ...cause.details } : {};
    const notOfThisGroup = details.revision !== undefined;
    for (let tries = 1; !until.aborted && !this.closing.aborted; tries++) {
      try {
        const snapshot = await this.snapshot(path, depth);
        // A snapshot that another watcher requested may predate `position`, so read a new one, unless this Nuwa group never reached `position`.
        if (snapshot.revision < position && !notOfThisGroup) continue;
        const reason = notOfThisGroup
          ? `revision ${position} does not belong to this group`
          : `changes after revision ${position} are no longer kept`;
        return new CompactedError(reason, snapshot, { cause, details });
      } catch (error) {
        if (until.aborted) return undefined;
        if (!isOutage(error)) throw error;
        await pause(backoffMs(tries, systemRandom, OUTAGE_BACKOFF), until);
      }
    }
    return undefined;
  }
}

function keyOf(path: string, recursive: boolean): string {
  return `${recursive ? 'below' : 'at'} ${path}`;
}
