/** Range bounds for S3 listings, which are sorted by the UTF-8 bytes of object keys. */

/** Exclusive upper bound of the keys with this prefix; undefined for the empty prefix. UTF-8 has no byte 255, so nothing overflows. */
export function afterPrefix(prefix: Uint8Array): Uint8Array | undefined {
  if (prefix.length === 0) return undefined;
  const next = Uint8Array.from(prefix);
  next[next.length - 1]!++;
  return next;
}

export function afterKey(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The common prefix into which a listing rolls up this key; undefined if the key is listed itself. */
export function commonPrefixOf(key: string, prefix: string, delimiter: string): string | undefined {
  if (delimiter === '' || !key.startsWith(prefix)) return undefined;
  const at = key.indexOf(delimiter, prefix.length);
  return at < 0 ? undefined : key.slice(0, at + delimiter.length);
}
