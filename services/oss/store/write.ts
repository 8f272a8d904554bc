import type { Database } from '../../base/database.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Content, Extent } from '../store-contract.ts';
import { newFile, pathOfFile, touchFile, UNUSED_FILE_MS } from './files.ts';
import type { RecentBytes } from './recent-bytes.ts';

/** Larger objects get a file of their own. */
export const SMALL_BYTES_MAX = 512 * 1024;

export interface WriteContext {
  db: Database;
  pangu: Pick<PanguClient, 'open'>;
  packs: { append(record: Uint8Array): Promise<Extent> };
  recent: RecentBytes;
}

/**
 * Stores a small object in a pack (a shared log file), and a larger one in its own file. Each part of a multipart upload gets its own file too, so
 * that an object has at most one range in a pack. The file's row is touched while it is written, so that it is not collected as unused.
 */
export async function writeContent(
  { db, pangu, packs, recent }: WriteContext,
  source: AsyncIterable<Uint8Array>,
  { isPart = false }: { isPart?: boolean } = {},
): Promise<Content> {
  const buffered: Uint8Array[] = [];
  let size = 0;
  const pieces = source[Symbol.asyncIterator]();
  let piece = await pieces.next();
  for (; !piece.done && size + piece.value.length <= SMALL_BYTES_MAX; piece = await pieces.next()) {
    buffered.push(piece.value);
    size += piece.value.length;
  }
  if (size === 0 && piece.done) return { size, extents: [] };
  if (piece.done && !isPart) {
    const record = buffered.length === 1 ? buffered[0]! : Buffer.concat(buffered);
    const extent = await packs.append(record);
    recent.keep(extent, record);
    return { size, extents: [extent] };
  }

  const id = await newFile(db, false);
  const file = await pangu.open(pathOfFile(id), 'w', { parents: true });
  let touchedAtMs = performance.now();
  try {
    for (const bytes of buffered) await file.write(bytes);
    for (; !piece.done; piece = await pieces.next()) {
      await file.write(piece.value);
      size += piece.value.length;
      if (performance.now() - touchedAtMs < UNUSED_FILE_MS / 6) continue;
      touchedAtMs = performance.now();
      await touchFile(db, id);
    }
    await file.close();
    await touchFile(db, id);
  } catch (error) {
    // The file's row is garbage-collected later.
    await file.abort().catch(() => {});
    await pieces.return?.();
    throw error;
  }
  return { size, extents: [[id, 0, size]] };
}
