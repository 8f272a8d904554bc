import { PERMISSIONS } from '../contract.ts';
import { aclGrants } from '../core/tree/acl.ts';
import type { TreeEvent } from '../core/tree/event-ring.ts';
import { parentPath } from '../core/tree/path.ts';
import { nodeAt, type TreeState } from '../core/tree/state.ts';
import { WatchIndex, type WatchKind } from '../core/watch-index.ts';
import { isInternalPath } from './feitian-nodes.ts';
import { EVENTS, writeNotification } from './protocol.ts';
import { Writer } from './wire.ts';

/**
 * Watches as in ZooKeeper. `data` (set by getData, and by exists on an existing node), `exist` (set by exists on a missing node) and `child` fire
 * once. `persistent` combines data and child, and stays. `recursive` reports every change of the node and everything below it, and stays.
 */
export type ZkWatchKind = 'data' | 'exist' | 'child' | 'persistent' | 'recursive';
const INDEX_KINDS: Record<ZkWatchKind, readonly WatchKind[]> = {
  data: ['node'],
  exist: ['node'],
  child: ['children'],
  persistent: ['node', 'children'],
  recursive: ['below'],
};
const ONE_SHOT: ReadonlySet<ZkWatchKind> = new Set(['data', 'exist', 'child']);

/** Limits for the number of watches and the total length of their paths: per connection, and (`…AllMax`) per server. */
export interface WatchBounds {
  readonly watchesMax: number;
  readonly pathBytesMax: number;
  readonly watchesAllMax: number;
  readonly pathBytesAllMax: number;
}

/** A watch takes about 400 bytes besides its path. */
const WATCH_BOUNDS: WatchBounds = {
  watchesMax: 100_000,
  pathBytesMax: 16 * 1024 * 1024,
  watchesAllMax: 1_000_000,
  pathBytesAllMax: 128 * 1024 * 1024,
};

/** The watches of a reconnected client cannot all be restored. Its connection is closed, because it must not continue without them. */
export class WatchesFull extends Error {
  override readonly name = 'WatchesFull';
}

/** The part of a connection that its watches use. */
export interface WatchingConnection {
  readonly identities: readonly string[];
  /** Sends an encoded event. It must be sent before any answer that shows the change. */
  notify(packet: Buffer): void;
}

interface Watcher {
  owner: ConnectionWatches;
  kind: ZkWatchKind;
  path: string;
}

/** All watches of a server's ZooKeeper connections. */
export class ServerWatches {
  readonly #index = new WatchIndex<Watcher>();
  readonly bounds: WatchBounds;
  #lastEventNumber = 0;
  #count = 0;
  #pathBytes = 0;

  constructor(bounds: Partial<WatchBounds> = {}) {
    this.bounds = { ...WATCH_BOUNDS, ...bounds };
  }

  get size(): number {
    return this.#index.size;
  }

  /** @returns a function that removes the watch, or undefined if there are too many */
  add(watcher: Watcher): (() => void) | undefined {
    const bytes = pathBytes(watcher.path);
    if (this.#count >= this.bounds.watchesAllMax || this.#pathBytes + bytes > this.bounds.pathBytesAllMax) return undefined;
    this.#count++;
    this.#pathBytes += bytes;
    const removals = INDEX_KINDS[watcher.kind].map((kind) => this.#index.add(watcher.path, kind, watcher));
    return () => {
      this.#count--;
      this.#pathBytes -= bytes;
      for (const remove of removals) remove();
    };
  }

  /**
   * Notifies the watchers, each connection once per change and path. A client that may not read a node is not told about its creation, changes,
   * deletion or children, however the watch was set (as in ZooKeeper since 3.8.4, CVE-2024-23944). Such a watch then has not fired and stays
   * active.
   */
  notify(events: readonly TreeEvent[], state: TreeState): void {
    if (this.#index.size === 0) return;
    for (const event of events) {
      const found = this.#index.matching(event);
      if (found.length === 0) continue;
      const isInternal = isInternalPath(event.path);
      const eventNumber = ++this.#lastEventNumber;
      const packets = new Map<number, Buffer>();
      // First the watchers of the node, then those of its parent's children.
      for (const aboutParent of [false, true]) {
        for (const { kind, watcher } of found) {
          if ((kind === 'children' && watcher.path !== event.path) !== aboutParent) continue;
          if (isInternal && (!aboutParent || isInternalPath(parentPath(event.path)))) continue;
          const acl = aboutParent ? nodeAt(state, parentPath(event.path))?.acl : event.acl;
          if (acl && !aclGrants(acl, PERMISSIONS.read, watcher.owner.connection.identities)) continue;
          const type = aboutParent ? EVENTS.children : EVENTS[event.kind];
          let packet = packets.get(type);
          if (!packet) packets.set(type, (packet = notificationOf(type, aboutParent ? parentPath(event.path) : event.path)));
          if (ONE_SHOT.has(watcher.kind)) watcher.owner.remove(watcher.kind, watcher.path);
          // A client that watches both a node and its children gets only one event for its deletion.
          const last = aboutParent ? 'lastParentEvent' : 'lastNodeEvent';
          if (watcher.owner[last] === eventNumber) continue;
          watcher.owner[last] = eventNumber;
          watcher.owner.connection.notify(packet);
        }
      }
    }
  }
}

/** The watches of one connection: at most one of each kind per path. */
export class ConnectionWatches {
  readonly connection: WatchingConnection;
  /** Numbers of the last changes that the connection was notified of: in an event about the node itself, and in one about its parent. */
  lastNodeEvent = 0;
  lastParentEvent = 0;
  readonly #serverWatches: ServerWatches;
  readonly #removals = new Map<string, () => void>();
  #pathBytes = 0;

  constructor(serverWatches: ServerWatches, connection: WatchingConnection) {
    this.#serverWatches = serverWatches;
    this.connection = connection;
  }

  get size(): number {
    return this.#removals.size;
  }

  /** @returns false if the watch was not added because there are too many */
  add(kind: ZkWatchKind, path: string): boolean {
    const key = kind + path;
    if (this.#removals.has(key)) return true;
    const { watchesMax, pathBytesMax } = this.#serverWatches.bounds;
    const bytes = pathBytes(path);
    if (this.size >= watchesMax || this.#pathBytes + bytes > pathBytesMax) return false;
    const remove = this.#serverWatches.add({ owner: this, kind, path });
    if (!remove) return false;
    this.#removals.set(key, remove);
    this.#pathBytes += bytes;
    return true;
  }

  has(kind: ZkWatchKind, path: string): boolean {
    return this.#removals.has(kind + path);
  }

  remove(kind: ZkWatchKind, path: string): boolean {
    const key = kind + path;
    const remove = this.#removals.get(key);
    if (!remove) return false;
    remove();
    this.#pathBytes -= pathBytes(path);
    return this.#removals.delete(key);
  }

  clear(): void {
    for (const remove of this.#removals.values()) remove();
    this.#removals.clear();
    this.#pathBytes = 0;
  }
}

/** V8 stores one byte per character, or two if some are beyond Latin-1. Assume two. */
function pathBytes(path: string): number {
  return 2 * path.length;
}

export function notificationOf(type: number, path: string): Buffer {
  const writer = new Writer();
  writeNotification(writer, type, path);
  return Buffer.concat(writer.take());
}
