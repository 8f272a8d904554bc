/** A 64-bit hash in hexadecimal, for workflows, which have no `node:crypto`. It is not for secrets, or for texts chosen to collide. */
export const textHash = (text: string): string => fnv1a(text, 0x811c9dc5) + fnv1a(text, 0x9747b28c);

/** 32-bit FNV-1a in hexadecimal, but never zero. */
export function fnv1a(text: string, seed: number): string {
  let value = seed;
  for (let at = 0; at < text.length; at++) value = Math.imul(value ^ text.charCodeAt(at), 0x01000193);
  return (value >>> 0 || 1).toString(16).padStart(8, '0');
}
