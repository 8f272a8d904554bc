import { ChunkFile } from '../chunk-file.ts';
import { type ChunkDisk, removeQuietly } from './chunk-disk.ts';

/**
 * Chooses among several files of one chunk (a failed disk can come back with an outdated one), and returns the best file's disk. All start with the
 * same bytes, so a sealed file, and among equals the longest, has everything. If it is sealed, it is verified and the others are deleted.
 */
export async function keepBestCopy(chunk: string, disks: readonly ChunkDisk[]): Promise<ChunkDisk> {
  const copies = [];
  for (const disk of disks) {
    try {
      const file = await ChunkFile.open(disk.pathOf(chunk), chunk, disk.syncDirectory, disk.calls);
      copies.push({ disk, file });
    } catch (error) {
      disk.recordError(error);
    }
  }
  // No file can be opened. The caller gets the error when it opens the first one.
  if (copies.length === 0) return disks[0]!;
  copies.sort((a, b) => Number(b.file.sealed) - Number(a.file.sealed) || b.file.length - a.file.length);
  const best = copies[0]!;
  try {
    if (best.file.sealed) {
      await best.file.verify(best.file.length);
      for (const disk of disks) if (disk !== best.disk) await removeQuietly(disk, chunk);
    }
    return best.disk;
  } catch (error) {
    best.disk.recordError(error);
    return copies[1]?.disk ?? best.disk;
  } finally {
    for (const { file } of copies) await file.close();
  }
}
