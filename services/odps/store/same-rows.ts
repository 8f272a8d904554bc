/**
 * Lineage identifies the rows of a partition or batch by a hash of its paths. A compaction changes only the paths, so it tags a new file with the
 * hash after it (`min`) and the version before it (`max`). The tag has no effect once the paths change again.
 */
import { type SQL, sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { VersionedFile } from '../../fuxi/tables-contract.ts';
import { partitionVersion } from '../../lineage/client.ts';
import { batchOfFile } from '../core/batches.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { ColumnRange } from '../core/table-columns.ts';

type Tagged = Pick<TableFile, 'path' | 'ranges'>;

/** The entries of a file's `ranges` that are no column's statistics. */
export const TAGS_SQL = sql`jsonb_build_object('batch', ranges -> 'batch', 'writer', ranges -> 'writer',
  'samePartition', ranges -> 'samePartition', 'sameBatch', ranges -> 'sameBatch')`;

export function versionedFile({ path, ranges }: Tagged): VersionedFile {
  const { samePartition: partition, sameBatch: batch } = ranges ?? {};
  return partition ? { path, sameAs: { partition: [partition.min!, partition.max!], batch: batch && [batch.min!, batch.max!] } } : { path };
}

/** Tags the files of a compaction, which stays within one partition and batch. Call it when the old files are retired. */
export async function withEarlierVersions(
  tx: Queryable,
  table: string,
  added: readonly TableFile[],
  removed: readonly Tagged[],
): Promise<TableFile[]> {
  const [first, ...others] = added as [TableFile, ...TableFile[]];
  const tagFor = async (scope: 'partition' | 'batch', isInScope: SQL): Promise<ColumnRange> => {
    const kept = await rows<Tagged>(
      tx,
      sql`select path, ${TAGS_SQL} as ranges from odps.table_files where "table" = ${table} and ${isInScope}`,
    );
    const versionWith = (files: readonly Tagged[]): string => partitionVersion([...kept, ...files].map(versionedFile), scope);
    return { min: versionWith(added), max: versionWith(removed), nulls: 0 };
  };
  const samePartition = await tagFor('partition', sql`partition = ${JSON.stringify(first.partition)}::jsonb`);
  const sameBatch = batchOfFile(first) && (await tagFor('batch', sql`ranges -> 'batch' = ${JSON.stringify(first.ranges!.batch)}::jsonb`));
  return [{ ...first, ranges: { ...first.ranges, samePartition, ...(sameBatch && { sameBatch }) } }, ...others];
}
