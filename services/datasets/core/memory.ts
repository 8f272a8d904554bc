/** Allocates byte arrays. All are Buffers, because V8 optimises a loop poorly if it also sees plain Uint8Arrays: a word count ran half as fast. */
export const NO_BYTES: Uint8Array = Buffer.from(new ArrayBuffer(0));

/** Zeroed memory with its own ArrayBuffer. */
export function allocate(bytes: number): Uint8Array {
  return Buffer.from(new ArrayBuffer(bytes));
}

const pool: Uint8Array[] = [];
const POOLED_MAX = 4;

/**
 * Takes a large buffer, with stale contents, from a pool. Return it with `giveBack` when nothing refers to it any more. A new buffer for each attempt
 * would trigger a garbage collection, which takes half the time of a small attempt.
 */
export function borrow(bytes: number): Uint8Array {
  const i = pool.findIndex((buffer) => buffer.length === bytes);
  return i < 0 ? allocate(bytes) : pool.splice(i, 1)[0]!;
}

export function giveBack(buffer: Uint8Array): void {
  pool.push(buffer);
  if (pool.length > POOLED_MAX) pool.shift();
}

/** Returns a larger copy. The size doubles, but not beyond `bytesMax` unless `needed` is more. */
export function grown(bytes: Uint8Array, needed: number, bytesMax: number): Uint8Array {
  return copied(allocate(Math.max(needed, Math.min(bytes.length * 2, bytesMax))), bytes);
}

/** Copies `from` to the start of `to`, and returns `to`. */
export function copied<A extends Uint8Array | Uint16Array | Uint32Array | Float64Array>(to: A, from: A): A {
  to.set(from as never);
  return to;
}
