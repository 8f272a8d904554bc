/**
 * Writes the shuffle output of one stage of a distributed query. DuckDB writes one Parquet file per partition, and these become the sections ("runs")
 * of one shuffle file, which is located and recomputed like the output of any other task.
 */

import { open } from 'node:fs/promises';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { allocate } from '../../datasets/core/memory.ts';
import type { PanguFile } from '../../pangu/contract.ts';
import { encodeTail, type RunExtent } from '../core/records/shuffle-file.ts';
import type { QueryStage } from '../query-contract.ts';
import { type OutputCounts, withWriteErrors } from '../runner/output/output.ts';
import { chooseQuery } from './choose-query.ts';
import { partitionCountOf } from './receive-rows.ts';
import { runQuery } from './run-query.ts';

const BLOCK_BYTES = 1 << 20;
/** The output is half the size of `snappy`'s for 5 % more time. Worthwhile, since every byte passes through two processes and a disk. */
const COMPRESSION = 'compression zstd, compression_level 1';
/** Name of the partition column, which appears in DuckDB's output paths. */
const PARTITION = 'partition_of_row';

/** Rows buffered before a write. DuckDB's Parquet writer can't adapt to its memory limit; this many rows still fit if each has 2 KB. */
const bufferedRows = (memoryMiB: number): number => 128 * memoryMiB;
/** Row group size. Larger groups would be slow with many partitions. */
const rowGroupRows = (memoryMiB: number, partitions: number): number =>
  Math.round(Math.min(bufferedRows(memoryMiB), Math.max(2_048, (4 * bufferedRows(memoryMiB)) / partitions)));

/** Settings for the database that runs `storePartitions`. They ensure one file per partition. */
export const writeSettings = (memoryMiB: number, partitions: number): Record<string, string> => ({
  partitioned_write_flush_threshold: String(Math.max(bufferedRows(memoryMiB), 256 * partitions)),
  partitioned_write_max_open_files: String(partitions),
});

/** The rows of a partition on the local disk. */
interface StoredPartition {
  path: string;
  bytes: number;
  rows: number;
}

/**
 * Writes the stage's rows to local Parquet files, one per partition. If the stage `sends` by columns, these choose a row's partition,
 * and `path` is a directory. Otherwise all rows go to one partition: that with this instance's number (`own`), or partition 0.
 */
export async function storePartitions(
  connection: DuckDBConnection,
  stage: QueryStage,
  { partitions, instance, memoryMiB }: { partitions: number; instance: number; memoryMiB: number },
  path: string,
): Promise<(StoredPartition | undefined)[]> {
  const [sql, { sends }] = [await chooseQuery(connection, stage), stage];
  const stored = new Array<StoredPartition | undefined>(partitionCountOf(sends, partitions)).fill(undefined);
  const options = `format parquet, ${COMPRESSION}, return_stats true, row_group_size ${rowGroupRows(memoryMiB, typeof sends === 'object' ? partitions : 1)}`;
  const copy =
    typeof sends === 'object'
      ? `copy (select *, ${await routingKey(connection, sql, sends)} % ${partitions} as ${PARTITION} from query(${quoted(sql)}))
       to ${quoted(path)} (${options}, partition_by (${PARTITION}))`
      : `copy (from query(${quoted(sql)})) to ${quoted(path)} (${options})`;
  for (const [file, rows, bytes] of await runQuery(connection, copy)) {
    const partition = typeof sends === 'object' ? Number(/=(\d+)\/[^/]*$/.exec(String(file))![1]) : sends === 'own' ? instance : 0;
    if (stored[partition]) throw new Error(`DuckDB wrote two files for partition ${partition}`);
    if (Number(rows) > 0) stored[partition] = { path: String(file), bytes: Number(bytes), rows: Number(rows) };
  }
  return stored;
}

async function routingKey(connection: DuckDBConnection, sql: string, sends: number[] | { column: number }): Promise<string> {
  const query = await connection.prepare(sql);
  const names = ('column' in sends ? [sends.column] : sends).map((column) => quotedName(query.columnName(column)));
  query.destroySync();
  return 'column' in sends ? names[0]! : `hash(${names.join(', ')})`;
}

export async function sendPartitions(file: PanguFile, partitions: readonly (StoredPartition | undefined)[]): Promise<OutputCounts> {
  const runs: RunExtent[] = [];
  const block = allocate(BLOCK_BYTES);
  let offset = 0;
  for (const stored of partitions) {
    const { bytes: length, rows: records } = stored ?? { bytes: 0, rows: 0 };
    if (stored) await copyInto(file, stored.path, block);
    runs.push({ offset, length, records });
    offset += length;
  }
  const tail = encodeTail(runs, offset);
  await withWriteErrors(file, () => file.write(tail));
  await withWriteErrors(file, () => file.close());
  return { bytesOut: offset + tail.length, recordsOut: runs.reduce((sum, { records }) => sum + records, 0) };
}

async function copyInto(file: PanguFile, path: string, block: Uint8Array): Promise<void> {
  const local = await open(path);
  try {
    for (;;) {
      const { bytesRead } = await local.read(block);
      if (bytesRead === 0) return;
      await withWriteErrors(file, () => file.write(block.subarray(0, bytesRead)));
    }
  } finally {
    await local.close();
  }
}
