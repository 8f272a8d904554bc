import type { TreeNode } from './node.ts';
import { SortedNames, upperBound } from './sorted-names.ts';

/**
 * The children of a node in Nuwa's tree, with fast access by name and iteration in order of names. A small directory is sorted for each iteration. A
 * large one keeps its names sorted, or each page of a listing would sort them again. The object outlives its last child, because of its counters.
 *
 * Invariants: `nextSequence` is above every counter that a sequential child's name ever had; `childRevision` is the revision of the last created or
 * deleted child, or of the node's own creation; `#order`, if set, has exactly the names of `#nodes`.
 */
export class Directory {
  childVersion = 0;
  childRevision: number;
  nextSequence = 0;
  readonly #nodes = new Map<string, TreeNode>();
  #order: SortedNames | undefined;

  constructor(createRevision: number) {
    this.childRevision = createRevision;
  }

  get size(): number {
    return this.#nodes.size;
  }

  has(name: string): boolean {
    return this.#nodes.has(name);
  }

  get(name: string): TreeNode | undefined {
    return this.#nodes.get(name);
  }

  /** Returns the names in arbitrary order. */
  keys(): IterableIterator<string> {
    return this.#nodes.keys();
  }

  /** Returns the nodes in arbitrary order. */
  values(): IterableIterator<TreeNode> {
    return this.#nodes.values();
  }

  /** Names after `after`, sorted by UTF-16 units. The directory must not change during the iteration. */
  names(after?: string): Iterable<string> {
    if (this.#order) return this.#order.from(after);
    const names = [...this.#nodes.keys()].sort();
    return after === undefined ? names : names.slice(upperBound(names, after));
  }

  add(name: string, node: TreeNode): void {
    this.#nodes.set(name, node);
    if (this.#order) this.#order.add(name);
    else if (this.#nodes.size >= SORTED_SIZE_MIN) this.#order = new SortedNames([...this.#nodes.keys()].sort());
  }

  remove(name: string): void {
    this.#nodes.delete(name);
    if (this.#nodes.size < SORTED_SIZE_MIN / 2) this.#order = undefined;
    else this.#order?.remove(name);
  }
}

/** A directory of this size keeps its names sorted. Sorting fewer takes at most 0.2 ms, which is acceptable for each listing. */
const SORTED_SIZE_MIN = 1_024;
