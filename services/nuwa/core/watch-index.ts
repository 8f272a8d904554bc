import type { NuwaEvent } from '../contract.ts';
import { parentPath } from './tree/path.ts';

/**
 * Finds the watchers of a change in Nuwa's tree by its path: those of the node itself, those of its parent's children, and those of everything below
 * any node up to the root. So the cost depends on the depth of the path and the number of watchers to notify, not on other watchers.
 *
 * It knows nothing about protocols, sessions or one-time watches. Callers remove a watch when they no longer need it.
 */
export type WatchKind =
  /** The node itself is created, set or deleted. */
  | 'node'
  /** A child of the node is created or deleted; or the node itself is deleted, so that there can be no more children. */
  | 'children'
  /** Like `node`, for the node and everything below it. */
  | 'below';

export interface Watch<Watcher> {
  readonly path: string;
  readonly kind: WatchKind;
  readonly watcher: Watcher;
}

export class WatchIndex<Watcher> {
  readonly #node = new Map<string, Set<Watch<Watcher>>>();
  readonly #children = new Map<string, Set<Watch<Watcher>>>();
  readonly #below = new Map<string, Set<Watch<Watcher>>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** @returns a function that removes the watch; can be called repeatedly and at any time, also during a notification */
  add(path: string, kind: WatchKind, watcher: Watcher): () => void {
    const map = kind === 'node' ? this.#node : kind === 'children' ? this.#children : this.#below;
    const watch: Watch<Watcher> = { path, kind, watcher };
    const watches = map.get(path);
    if (watches) watches.add(watch);
    else map.set(path, new Set([watch]));
    this.#size++;
    return () => {
      const watches = map.get(path);
      if (!watches?.delete(watch)) return;
      if (watches.size === 0) map.delete(path);
      this.#size--;
    };
  }

  /** The watches for a change: `node`, then `children`, then `below` from the node upwards; within each kind, in insertion order. */
  matching({ kind, path }: Pick<NuwaEvent, 'kind' | 'path'>): Watch<Watcher>[] {
    const found: Watch<Watcher>[] = [];
    if (this.#size === 0) return found;
    appendAll(this.#node.get(path), found);
    if (this.#children.size > 0 && kind !== 'changed') {
      if (kind === 'deleted') appendAll(this.#children.get(path), found);
      if (path !== '/') appendAll(this.#children.get(parentPath(path)), found);
    }
    if (this.#below.size > 0) {
      for (let at = path; ; at = parentPath(at)) {
        appendAll(this.#below.get(at), found);
        if (at === '/') break;
      }
    }
    return found;
  }
}

function appendAll<Each>(from: Iterable<Each> | undefined, into: Each[]): void {
  if (from) for (const each of from) into.push(each);
}
