/** Sparse copies of disks: blocks of zeros, which make up most of a disk, are skipped in Pangu and in local files. */
import type { FileHandle } from 'node:fs/promises';

/** Smaller blocks would skip more zeros, but need more writes. */
const BLOCK_BYTES = 64 * 1024;
const ZEROS = Buffer.alloc(BLOCK_BYTES);

export interface CopyOptions {
  /** Called with the number of bytes that were just copied or skipped. The numbers add up to the size of the copy. */
  onProgress?: (bytes: number) => void;
  signal?: AbortSignal;
}

/** The runs of non-zero blocks in `bytes`. */
export function dataRuns(bytes: Buffer): { at: number; data: Buffer }[] {
  const runs: { at: number; end: number }[] = [];
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const end = Math.min(at + BLOCK_BYTES, bytes.length);
    if (bytes.compare(ZEROS, 0, end - at, at, end) === 0) continue;
    const last = runs.at(-1);
    if (last?.end === at) last.end = end;
    else runs.push({ at, end });
  }
  return runs.map(({ at, end }) => ({ at, data: bytes.subarray(at, end) }));
}

/** Writes only the non-zero blocks, so the range must not have been written before. The caller sets the file's length. */
export async function writeSparse(file: FileHandle, position: number, bytes: Buffer): Promise<void> {
  for (const { at, data } of dataRuns(bytes))
    for (let done = 0; done < data.length; ) done += (await file.write(data, done, data.length - done, position + at + done)).bytesWritten;
}
