/**
 * Converts between file names (bytes) and the paths in plans (strings), like Python's `surrogateescape`. In a name that is not UTF-8, each byte above
 * 0x7f becomes the lone surrogate U+DC00 + byte. JSON preserves it, so the name round-trips unchanged.
 */
const SURROGATE_BASE = 0xdc00;
const ESCAPED_BYTE = /([\udc80-\udcff])/u;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function textOfName(name: Uint8Array): string {
  try {
    return decoder.decode(name);
  } catch {
    return Array.from(name, (byte) => String.fromCharCode(byte < 0x80 ? byte : SURROGATE_BASE + byte)).join('');
  }
}

export function bytesOfName(text: string): Uint8Array {
  const parts = text
    .split(ESCAPED_BYTE)
    .map((part) => (ESCAPED_BYTE.test(part) ? [part.charCodeAt(0) - SURROGATE_BASE] : encoder.encode(part)));
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}
