import { Deadlines, type DueBounds } from '../deadlines.ts';
import type { TreeNode } from './node.ts';

/**
 * An index of the nodes of Nuwa's tree that may be deleted automatically ("reaped"), and when: container nodes (ZooKeeper's, deleted once empty) and
 * nodes with a TTL, while they have no children. It can be rebuilt from the nodes, so it is not part of snapshots. Every server maintains it, because
 * any server can become the leader, but only the leader uses it.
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

  /** Due paths, sorted by name. If the bounds are reached, later calls return the rest. Paths are returned again until they are deleted. */
  due(nowMs: number, bounds: DueBounds): string[] {
    return this.#deadlines.due(nowMs, (path) => reapableAtMs(this.#nodes.get(path)!), bounds).sort();
  }
}

/** A container that never had a child is kept this long, because its creator is probably about to add one. */
export const CONTAINER_UNUSED_MS = 60_000;
/** Nodes may be deleted up to this much later than possible, which does not matter. */
const BUCKET_MS = 1_000;

export function isReapable(node: TreeNode): boolean {
  return node.rare !== undefined && (node.rare.container || node.rare.ttlMs !== undefined);
}

/** The earliest time at which a node without children may be deleted. */
export function reapableAtMs(node: TreeNode): number {
  if (node.ttlMs !== undefined) return node.modifiedAtMs + node.ttlMs;
  return node.childVersion > 0 ? node.createdAtMs : node.createdAtMs + CONTAINER_UNUSED_MS;
}
