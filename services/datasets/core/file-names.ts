/**
 * File names are bytes, and paths in plans are text. Nearly all names are UTF-8. In any other name, each byte above 0x7f becomes half of a surrogate pair,
 * U+DC00 + byte, which no UTF-8 text contains. JSON keeps it, so the name can be given back to the system unchanged.
 */
const HALF = 0xdc00;
const HALVES = /([\udc80-\udcff])/u;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function textOfName(name: Uint8Array): string {
  try {
    return decoder.decode(name);
  } catch {
    return Array.from(name, (byte) => String.fromCharCode(byte < 0x80 ? byte : HALF + byte)).join('');
  }
}

export function bytesOfName(text: string): Uint8Array {
  const parts = text.split(HALVES).map((part) => (HALVES.test(part) ? [part.charCodeAt(0) - HALF] : encoder.encode(part)));
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}
