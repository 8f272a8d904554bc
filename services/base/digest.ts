import { createHash } from 'node:crypto';

/** SHA-256, in hex. */
export async function digestOf(content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256');
  for await (const block of content) hash.update(block);
  return hash.digest('hex');
}
