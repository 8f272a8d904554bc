import type { DiskMark } from '../../chunk-contract.ts';
import type { StorageMark } from '../../core/storage-mark.ts';
import type { ChunkServerContext, Request } from '../context.ts';
import type { ChunkDisk } from '../disks/chunk-disk.ts';

/** Number of chunk ids (`disk.names()`) returned for an unmarked disk: enough to decide whether the database knows its chunks. */
const SAMPLE = 1_000;

/** Writes the storage mark (the database's id and generation) to the disks, so that they can refuse deletions by a foreign or outdated database. */
export async function mark(context: ChunkServerContext, request: Request<'mark'>) {
  const disks = await Promise.all(context.store.disks.usable.map((disk) => markDisk(disk, request.mark, request.claim.includes(disk.id))));
  return { disks };
}

/** Overwrites a mark (`disk.storage`) of the same database that is not newer; also marks an empty unmarked disk, or any by force (`isClaimed`). */
async function markDisk(disk: ChunkDisk, mark: StorageMark, isClaimed: boolean): Promise<DiskMark> {
  const { id, storage: before } = disk;
  const sample = before || isClaimed ? [] : (await disk.names()).slice(0, SAMPLE);
  const fits = before ? before.id === mark.id && before.generation <= mark.generation : sample.length === 0;
  const marked = fits || isClaimed;
  if (marked) await disk.setStorageMark(mark);
  return { disk: id, marked, sample, ...(before ? { before } : {}) };
}
