/**
 * The partition of a key is `hashBytes(key) % partitions`. The function must be the same on every node and in every release, because a lost map output
 * that is produced again must have the same partitions as before.
 *
 * The hash is 32-bit FNV-1a over the key's bytes, followed by MurmurHash3's finaliser. FNV-1a reads one byte at a time, which suits short keys.
 * Its low bits are weak (the key's last byte shows through), and `% partitions` depends on them; the finaliser spreads every bit over all others.
 */
export function hashBytes(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return finalise(hash);
}

/** MurmurHash3's fmix32. @returns an unsigned 32-bit integer. */
function finalise(value: number): number {
  let hash = value;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

export function partitionOf(bytes: Uint8Array, start: number, end: number, partitions: number): number {
  return partitions === 1 ? 0 : hashBytes(bytes, start, end) % partitions;
}
