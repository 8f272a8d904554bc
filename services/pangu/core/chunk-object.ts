/**
 * A chunk in a backup is one object: the chunk's bytes, then a footer of 512 bytes with a line of JSON that describes them. So an object can be
 * verified on its own, and `head -c <length>` returns the bytes without Feitian.
 * Its name has the chunk's id and length. Sealed chunks are immutable, and so are the first bytes of a chunk that grows, so an existing object need
 * not be written again. A chunk of a random-access file can change, so its name also has a digest of the content.
 */
import { z } from 'zod';
import { tryOr } from '../../base/errors.ts';
import { idSchema } from '../contract-fields.ts';
import { FILE_KINDS } from './states.ts';

export const FOOTER_BYTES = 512;

export const savedChunkSchema = z.object({
  chunk: idSchema,
  kind: z.enum(FILE_KINDS),
  length: z.int().min(0),
  crc32c: z.int().min(0).max(0xffff_ffff),
  capacityBytes: z.int().min(1),
});
export type SavedChunk = z.infer<typeof savedChunkSchema>;

/** The last characters of an id are random. With a directory for each pair of them, each has about a thousandth of all objects. */
export function objectName({ chunk, length }: { chunk: string; length: number }, digest?: string): string {
  return `chunks/${chunk.slice(-2)}/${chunk}-${length}${digest === undefined ? '' : `-${digest}`}`;
}

export function encodeFooter(saved: SavedChunk): Uint8Array {
  return new TextEncoder().encode(`\n${JSON.stringify(saved).padEnd(FOOTER_BYTES - 2)}\n`);
}

export function decodeFooter(bytes: Uint8Array): SavedChunk | undefined {
  if (bytes.length !== FOOTER_BYTES) return undefined;
  return tryOr(() => savedChunkSchema.parse(JSON.parse(new TextDecoder().decode(bytes))), undefined);
}
