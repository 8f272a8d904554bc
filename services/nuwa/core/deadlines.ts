/**
 * Tracks keys whose deadlines are usually extended before they pass, such as sessions and nodes with a TTL. Extending a deadline costs nothing here:
 * a key is in the bucket of a time at or before its deadline. When that time comes, the deadline is checked, and an extended key moves to a later
 * bucket. So a key is checked about once per TTL, however often it was extended, and there is never a scan of all keys.
 * Invariant: a key is in one bucket, that of `#bucketOf`, whose time is at or before the key's deadline. The heap has each bucket once.
 */
export class Deadlines<Key> {
  readonly #widthMs: number;
  readonly #bucketOf = new Map<Key, number>();
  readonly #buckets = new Map<number, Set<Key>>();
  /** A binary heap with the earliest bucket first. */
  readonly #heap: number[] = [];

  /** `widthMs`: time span of a bucket. Wider buckets are fewer, but check more keys a little too early. */
  constructor(widthMs: number) {
    this.#widthMs = widthMs;
  }

  get size(): number {
    return this.#bucketOf.size;
  }

  has(key: Key): boolean {
    return this.#bucketOf.has(key);
  }

  /** Adds a key, or moves it to an earlier deadline. A later deadline does not have to be reported. */
  schedule(key: Key, deadlineMs: number): void {
    const bucket = Math.floor(deadlineMs / this.#widthMs);
    const before = this.#bucketOf.get(key);
    if (before !== undefined) {
      if (before <= bucket) return;
      this.drop(key);
    }
    this.#bucketOf.set(key, bucket);
    const keys = this.#buckets.get(bucket);
    if (keys) {
      keys.add(key);
      return;
    }
    this.#buckets.set(bucket, new Set([key]));
    push(this.#heap, bucket);
  }

  drop(key: Key): void {
    const bucket = this.#bucketOf.get(key);
    if (bucket === undefined) return;
    this.#bucketOf.delete(key);
    this.#buckets.get(bucket)!.delete(key); // an empty bucket is removed when its time comes
  }

  /**
   * Keys whose deadline has passed by `nowMs`. `deadlineMsOf` returns the current deadline of a key. The keys stay until they are dropped. If the
   * bounds are reached, later calls return the rest.
   */
  due(nowMs: number, deadlineMsOf: (key: Key) => number, bounds: DueBounds = NO_BOUNDS): Key[] {
    const due: Key[] = [];
    const moved: [Key, number][] = [];
    const visited: number[] = [];
    const last = Math.floor(nowMs / this.#widthMs);
    const isLimitReached = (): boolean => due.length >= bounds.dueMax || due.length + moved.length >= bounds.checksMax;
    while (this.#heap.length > 0 && this.#heap[0]! <= last && !isLimitReached()) {
      const bucket = pop(this.#heap);
      visited.push(bucket);
      for (const key of this.#buckets.get(bucket)!) {
        if (isLimitReached()) break;
        const deadlineMs = deadlineMsOf(key);
        if (deadlineMs <= nowMs) due.push(key);
        else moved.push([key, deadlineMs]);
      }
    }
    for (const [key] of moved) this.drop(key);
    for (const bucket of visited) {
      if (this.#buckets.get(bucket)!.size > 0) push(this.#heap, bucket);
      else this.#buckets.delete(bucket);
    }
    for (const [key, deadlineMs] of moved) this.schedule(key, deadlineMs);
    return due;
  }
}

/** Limits for one call: number of keys returned, and number of keys checked. */
export interface DueBounds {
  dueMax: number;
  checksMax: number;
}

const NO_BOUNDS: DueBounds = { dueMax: Number.POSITIVE_INFINITY, checksMax: Number.POSITIVE_INFINITY };

function push(heap: number[], value: number): void {
  let at = heap.length;
  heap.push(value);
  while (at > 0) {
    const parent = (at - 1) >> 1;
    if (heap[parent]! <= value) break;
    heap[at] = heap[parent]!;
    at = parent;
  }
  heap[at] = value;
}

function pop(heap: number[]): number {
  const first = heap[0]!;
  const last = heap.pop()!;
  if (heap.length === 0) return first;
  let at = 0;
  for (;;) {
    let child = 2 * at + 1;
    if (child >= heap.length) break;
    if (child + 1 < heap.length && heap[child + 1]! < heap[child]!) child++;
    if (heap[child]! >= last) break;
    heap[at] = heap[child]!;
    at = child;
  }
  heap[at] = last;
  return first;
}
