import { Deadlines, type DueBounds } from '../deadlines.ts';
import type { TreeNode } from './node.ts';

/**
 * Indexes when Nuwa may automatically delete ("reap") tree nodes without children: container nodes, as in ZooKeeper, and nodes with a TTL. The index
 * can be rebuilt, so it is not in snapshots. Only the leader uses it, but every server keeps it, as any can become the leader.
 */
export class ReapIndex {
  readonly #nodes = new Map<string, TreeNode>();
  readonly #deadlines = new Deadlines<string>(BUCKET_MS);

  get size(): number {
    return this.#nodes.size;
  }

  schedule(path: string, node: TreeNode): void {
    this.#nodes.set(path, node);
    this.#deadlines.schedule(path, reapableAtMs(node));
  }

  drop(path: string): void {
    if (this.#nodes.delete(path)) this.#deadlines.drop(path);
  }

  get(path: string): TreeNode | undefined {
    return this.#nodes.get(path);
  }

  /** The paths that are due for deletion, sorted. Beyond `bounds`, later calls return the rest. A path is returned again until it is deleted. */
  due(nowMs: number, bounds: DueBounds): string[] {
    return this.#deadlines.due(nowMs, (path) => reapableAtMs(this.#nodes.get(path)!), bounds).sort();
  }
}

/** A container that never had a child is kept this long, because its creator is probably about to add one. */
export const CONTAINER_UNUSED_MS = 60_000;
/** Granularity of the deadlines. Nodes may be deleted up to this much too late, which does not matter. */
const BUCKET_MS = 1_000;

/** `rare` holds the properties that few nodes have, and is undefined for all others. */
export function isReapable(node: TreeNode): boolean {
  return node.rare !== undefined && (node.rare.container || node.rare.ttlMs !== undefined);
}

/** The earliest time at which a node without children may be deleted. */
export function reapableAtMs(node: TreeNode): number {
  if (node.ttlMs !== undefined) return node.modifiedAtMs + node.ttlMs;
  return node.childVersion > 0 ? node.createdAtMs : node.createdAtMs + CONTAINER_UNUSED_MS;
}
