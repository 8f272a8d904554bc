/**
 * Size-tiered compaction: files of one partition, of one writer and of similar size are merged once there are enough of them. So a row is rewritten only a few
 * times, and a partition keeps at most some dozen small files.
 */

import { dataFileOf } from '../../base/deletion-vectors.ts';
import { batchOfFile } from './batches.ts';
import type { FileRanges } from './table-columns.ts';
import { writerOfFile } from './writers.ts';

/** The upper bounds of the tiers. Larger files stay as they are. */
const TIER_BYTES = [64 << 10, 1 << 20, 16 << 20];
export const SMALL_BYTES_MAX = TIER_BYTES.at(-1)!;
/** Statements count, not files. Otherwise the output of one job would be merged, and the jobs that have read it would seem outdated. */
export const STATEMENTS_MIN = 16;
const MERGE_FILES_MAX = 500;
const MERGE_BYTES_MAX = 256 << 20;

interface File {
  path: string;
  size: number;
  partition: readonly (string | null)[];
  ranges?: FileRanges | null;
}

/** The paths of one statement's files differ only in their last number. */
const statementOf = ({ path }: File): string => dataFileOf(path).replace(/-\d+\.parquet$/, '');

/** @returns groups of files, each to be merged into one */
export function planCompaction<F extends File>(files: readonly F[]): F[][] {
  const tiers = new Map<string, F[]>();
  for (const file of files) {
    if (file.size >= SMALL_BYTES_MAX || batchOfFile(file) !== undefined) continue;
    const key = JSON.stringify([file.partition, writerOfFile(file), TIER_BYTES.findIndex((bytes) => file.size < bytes)]);
    if (!tiers.has(key)) tiers.set(key, []);
    tiers.get(key)!.push(file);
  }
  return [...tiers.values()]
    .filter((tier) => new Set(tier.map(statementOf)).size >= STATEMENTS_MIN)
    .map((tier) => {
      let bytes = 0;
      return tier.slice(0, MERGE_FILES_MAX).filter(({ size }) => (bytes += size) <= MERGE_BYTES_MAX);
    });
}
