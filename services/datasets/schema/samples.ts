/** Which parts of the files are looked at before a table is read. All of them if they are small; otherwise the beginning of each, and some parts of its rest. */

/** A file of a table. */
export interface TableFile {
  path: string;
  size: number;
  /** It can only be read from its beginning. */
  isCompressed: boolean;
  /** Its text, without a byte-order mark. Whoever has read enough stops. */
  read(start: number, length: number): AsyncIterable<Uint8Array>;
}

export interface Sample {
  /** How much of the beginning is read. */
  bytes: number;
  /** Where the other parts begin, which have `partBytes` each. */
  parts: number[];
  partBytes: number;
  isWhole: boolean;
}

/** One processor looks at so many bytes in less than a second. */
export const SAMPLED_BYTES = 64 << 20;
const FILE_BYTES_MIN = 64 << 10;
const PARTS = 8;
/** Text is about as many times longer than its compressed file. */
const EXPANDED = 5;

export function samplesOf(files: readonly Pick<TableFile, 'size' | 'isCompressed'>[], budgetBytes = SAMPLED_BYTES): Sample[] {
  const textBytes = ({ size, isCompressed }: Pick<TableFile, 'size' | 'isCompressed'>): number => (isCompressed ? EXPANDED * size : size);
  const total = files.reduce((sum, file) => sum + textBytes(file), 0);
  return files.map((file) => {
    if (total <= budgetBytes) return { bytes: Number.POSITIVE_INFINITY, parts: [], partBytes: 0, isWhole: true };
    const share = Math.max(FILE_BYTES_MIN, Math.floor((budgetBytes / total) * textBytes(file)));
    if (!file.isCompressed && share >= file.size) return { bytes: Number.POSITIVE_INFINITY, parts: [], partBytes: 0, isWhole: true };
    if (file.isCompressed || share < 2 * PARTS * FILE_BYTES_MIN) return { bytes: share, parts: [], partBytes: 0, isWhole: false };
    const [bytes, partBytes] = [Math.floor(share / 2), Math.floor(share / 2 / PARTS)];
    const distance = (file.size - bytes - partBytes) / (PARTS - 1);
    return { bytes, partBytes, parts: Array.from({ length: PARTS }, (_, i) => Math.floor(bytes + i * distance)), isWhole: false };
  });
}
