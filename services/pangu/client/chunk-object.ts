import { buffer } from 'node:stream/consumers';
import { ignoreCodes } from '../../base/errors.ts';
import { PanguError } from '../contract.ts';
import { decodeFooter, encodeFooter, objectName, type SavedChunk } from '../core/chunk-object.ts';
import { crc } from '../crc.ts';

/** Storage for the objects of a backup. */
export interface ObjectStore {
  /** Atomic: the object appears under its name only when it is complete. Errors thrown by `content` are rethrown. */
  put(name: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** Returns the object's bytes from `start` on. Errors, at the first read: NotStored. @default start 0 */
  get(name: string, start?: number): AsyncIterable<Uint8Array>;
}

/** A chunk in a backup and the name of its object. One line of the backup's index. */
export interface StoredChunk extends SavedChunk {
  object: string;
}

/** Reads the footer that follows the `length` bytes of a chunk's object. Returns undefined if the object does not exist or is incomplete. */
export async function findChunkObject(store: ObjectStore, object: string, length: number): Promise<StoredChunk | undefined> {
  const footer = await buffer(store.get(object, length)).catch(ignoreCodes('NotStored'));
  const saved = footer && decodeFooter(footer);
  return saved?.length === length && object.startsWith(objectName(saved)) ? { object, ...saved } : undefined;
}

/** Stores one chunk as a backup object: `content`, which has `length` bytes, then a footer with its checksum. */
export async function writeChunkObject(
  store: ObjectStore,
  object: string,
  chunk: Omit<SavedChunk, 'crc32c'>,
  content: AsyncIterable<Uint8Array>,
): Promise<StoredChunk> {
  let saved: SavedChunk = { ...chunk, crc32c: 0 };
  async function* withFooter(): AsyncGenerator<Uint8Array> {
    let sum = 0;
    for await (const piece of content) {
      sum = crc(piece, sum);
      yield piece;
    }
    saved = { ...saved, crc32c: sum };
    yield encodeFooter(saved);
  }
  await store.put(object, withFooter());
  return { object, ...saved };
}

/** Reads the chunk's bytes from a backup. Errors: EIO (bytes are missing or damaged), which may be thrown only after all bytes were yielded. */
export async function* readChunkObject(store: ObjectStore, { object, length, crc32c }: StoredChunk): AsyncGenerator<Uint8Array> {
  let left = length;
  let sum = 0;
  for await (const piece of store.get(object)) {
    const bytes = piece.subarray(0, left);
    if (bytes.length === 0) break;
    left -= bytes.length;
    sum = crc(bytes, sum);
    yield bytes;
  }
  if (left > 0) throw new PanguError('EIO', `${object} is damaged: ${left} of its bytes are missing`, { details: { object } });
  if (sum !== crc32c) throw new PanguError('EIO', `${object} is damaged: its bytes do not match their checksum`, { details: { object } });
}
