/**
 * Sorted names, for directories so large that sorting them for each page of a listing would block the server: 1,000,000 names take half a second.
 * A list of short sorted lists (chunks): adding and removing a name takes two binary searches and a move within one chunk. Names that arrive in
 * order, as those of sequential nodes and snapshots do, are simply appended.
 *
 * Invariant: no chunk is empty or longer than CHUNK_MAX, and all names of a chunk come before those of the next one.
 */
export class SortedNames {
  readonly #chunks: string[][] = [];

  constructor(sorted: readonly string[]) {
    for (let i = 0; i < sorted.length; i += CHUNK_FILL) this.#chunks.push(sorted.slice(i, i + CHUNK_FILL));
  }

  /** Adds a name that is not in the list. */
  add(name: string): void {
    const last = this.#chunks.at(-1);
    if (!last || (last.at(-1)! < name && last.length === CHUNK_MAX)) {
      this.#chunks.push([name]);
      return;
    }
    if (last.at(-1)! < name) {
      last.push(name);
      return;
    }
    const at = this.#chunkOf(name);
    const chunk = this.#chunks[at]!;
    chunk.splice(lowerBound(chunk, name), 0, name);
    if (chunk.length > CHUNK_MAX) this.#chunks.splice(at + 1, 0, chunk.splice(CHUNK_MAX / 2));
  }

  /** Removes a name that is in the list. */
  remove(name: string): void {
    const at = this.#chunkOf(name);
    const chunk = this.#chunks[at]!;
    chunk.splice(lowerBound(chunk, name), 1);
    if (chunk.length === 0) this.#chunks.splice(at, 1);
  }

  /** Names after `after`, or all names. The list must not change during the iteration. */
  *from(after: string | undefined): Generator<string> {
    let at = after === undefined ? 0 : this.#chunkOf(after);
    let index = after === undefined || at >= this.#chunks.length ? 0 : upperBound(this.#chunks[at]!, after);
    for (; at < this.#chunks.length; at++, index = 0) {
      const chunk = this.#chunks[at]!;
      for (; index < chunk.length; index++) yield chunk[index]!;
    }
  }

  /** The last chunk that starts at or before the name, or the first one. */
  #chunkOf(name: string): number {
    let low = 0;
    let high = this.#chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#chunks[middle]![0]! <= name) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** Longer chunks make each change move more names; shorter ones lengthen the list of chunks. At 1,000,000 names the costs are about equal. */
const CHUNK_MAX = 512;
/** Initial length of chunks, which leaves space for insertions. */
const CHUNK_FILL = 384;

/** Index of the first name in a sorted list that is not before this one. */
export function lowerBound(names: readonly string[], name: string): number {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (names[middle]! < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Index of the first name in a sorted list that is after this one. */
export function upperBound(names: readonly string[], name: string): number {
  const index = lowerBound(names, name);
  return names[index] === name ? index + 1 : index;
}
