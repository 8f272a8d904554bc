import { ChunkError } from '../../chunk-contract.ts';
import type { StorageMark } from '../../core/storage-mark.ts';
import type { ChunkServerContext, Request } from '../context.ts';

type Storage = Pick<StorageMark, 'id' | 'generation'>;

/** Deletes chunks at a master's request, from the stores of ordinary and of random-access files. */
export async function deleteChunks(context: ChunkServerContext, request: Request<'delete'>) {
  const { store, random } = context;
  for (const { path, storage } of store.disks.usable) if (storage) assertCurrentDatabase(path, storage, request.storage);
  for (const chunk of request.chunks) {
    await store.delete(chunk);
    await random.delete(chunk);
  }
  return {};
}

/** Refuses a request from an outdated or foreign database: a replica that it lists as garbage may be the last one by now. Errors: WrongStorage. */
function assertCurrentDatabase(path: string, disk: Storage, database: Storage | undefined): void {
  // Allow a lag of one: the generation grows every minute, and the disk may have received the next one while this call was running.
  if (database?.id === disk.id && database.generation >= disk.generation - 1) return;
  const from = database ? `generation ${database.generation} of ${database.id}` : 'an older version of Feitian';
  throw new ChunkError(
    'WrongStorage',
    `${path} is at generation ${disk.generation} of ${disk.id}, but the request to delete chunks comes from ${from}`,
  );
}
