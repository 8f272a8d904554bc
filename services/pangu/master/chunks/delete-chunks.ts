import type { MasterContext } from '../context.ts';
import { databaseMark } from './storage-parts.ts';

/**
 * Tells a chunk server to delete chunk files. The request has the database's id and generation, so that the server can refuse if the database is
 * older than its disks. Errors: WrongStorage, and those of the call.
 */
export async function deleteChunksOn(
  { db, chunkServerAt }: Pick<MasterContext, 'db' | 'chunkServerAt'>,
  { node, address }: { node: string; address: string },
  chunks: string[],
  timeoutMs: number,
): Promise<void> {
  const { id, generation } = await databaseMark(db);
  await chunkServerAt(address).delete({ node, chunks, storage: { id, generation } }, { timeoutMs });
}
