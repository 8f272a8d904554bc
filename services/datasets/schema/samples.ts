/** Chooses the parts of files to sample for schema inference: everything if they are small, otherwise the beginning of each and a few later ranges. */

import type { SheetFacts } from '../archives/read-sheet.ts';
import type { PlannedArchives, TextFormat } from '../contract.ts';
import type { Finding } from '../core/findings.ts';

export interface TableFile {
  path: string;
  size: number;
  /** A compressed file can be read only from its beginning. */
  isCompressed: boolean;
  /** Streams the text as UTF-8, without a byte-order mark. The caller may stop early. Errors: UnopenedArchive, InputCorrupt. */
  read(start: number, length: number, encoding?: string): AsyncIterable<Uint8Array>;
  /** Finds the tables in a zip file or a workbook. Undefined if the file is neither. */
  open?(choice: PlannedArchives): Promise<{ files: TableFile[]; findings: Finding[] } | undefined>;
  /** Set for what `open` returns. */
  format?: TextFormat | undefined;
  sheet?: SheetFacts | undefined;
}

/** A file that was read as text is a zip file or a workbook. */
export class UnopenedArchive extends Error {}

export interface Sample {
  /** Bytes to read from the beginning of the file. */
  bytes: number;
  /** Offsets of the later ranges to read, each `partBytes` long. */
  parts: number[];
  partBytes: number;
  isWhole: boolean;
}

/** The sampling budget for all files together. One CPU samples this many bytes in under a second. */
export const SAMPLED_BYTES = 64 << 20;
const FILE_BYTES_MIN = 64 << 10;
const PARTS = 8;
const COMPRESSION_RATIO = 5;

export function samplesOf(files: readonly Pick<TableFile, 'size' | 'isCompressed'>[], budgetBytes = SAMPLED_BYTES): Sample[] {
  const textBytes = ({ size, isCompressed }: Pick<TableFile, 'size' | 'isCompressed'>): number =>
    isCompressed ? COMPRESSION_RATIO * size : size;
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
