/**
 * The one comparison of a table's rows with those that replace them, for mirrors, loads and relations. Rows need no key, may repeat, and come in any
 * order. Both sides are files in the table's layout, of which only the hashes are held (core/row-hash.ts).
 */

import { randomBytes } from 'node:crypto';
import type { RowCounts } from '../../fuxi/differences-contract.ts';
import { createRowHash, type HashRows } from '../core/row-hash.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { MERGED_FILE_SIZE, writeFiles } from '../engine/write-files.ts';
import { columnListSql, countOf, type FileWorkspace, type Upload, uploadAndRemove } from './file-rows.ts';
import { FILE, matchedFiles, ROW, removeMatches } from './remove-rows.ts';
import { type ComparedRows, forEachBatch, type RowFiles, rowsOf } from './row-files.ts';
import { seemsMostlyChanged } from './sample-rows.ts';

export interface RowDifference extends RowCounts {
  /** Deletion vectors, files that were written again without the removed rows, and the added rows. */
  add: TableFile[];
  remove: string[];
}

export interface DifferenceWriter {
  /** Whether so small a difference is worth writing. */
  isFew(counts: RowCounts): boolean;
  /** The old rows serve only if they are in the order of the new ones. */
  keepsOrder?: boolean;
  /** The old files that may get a deletion vector, by path. */
  markable: Record<string, TableFile>;
  upload: Upload;
}

/** The sums of this many buckets fit into the CPU's cache. */
const BUCKET = '(low >> 48)';
const TEMPORARY_TABLES = ['old_rows', 'new_rows', 'surplus', 'matches', 'additions'];

export const newRowHash = (columns: readonly TableColumn[]): HashRows => createRowHash(columns, () => randomBytes(8).readBigUInt64LE());

/** Uploads the files that turn the old rows into the new ones. Equal rows need none. @returns undefined if too many rows differ */
export async function writeDifference(
  workspace: FileWorkspace,
  compared: ComparedRows,
  { isFew, keepsOrder, markable, upload }: DifferenceWriter,
): Promise<RowDifference | undefined> {
  const { columns, old, fresh } = compared;
  const growth = rowsOf(fresh.files) - rowsOf(old.files);
  if (!isFew({ addedRows: Math.max(0, growth), removedRows: Math.max(0, -growth) })) return undefined;
  if (await seemsMostlyChanged(workspace, compared)) return undefined;
  try {
    const counts = await findDifference(workspace, compared);
    if (!isFew(counts)) return undefined;
    if (keepsOrder && !(await haveSameOrder(workspace))) return undefined;
    const save = (local: TableFile[]): Promise<TableFile[]> => uploadAndRemove(upload, local);
    const matched = await matchedFiles(workspace, old.files);
    const kept = await removeMatches(workspace, { columns, markable }, matched, (_, written) => save(written));
    const added = await save(await writeAdditions(workspace, compared));
    return { ...counts, add: [...kept, ...added], remove: matched.map(({ path }) => path) };
  } finally {
    await workspace.connection.run(TEMPORARY_TABLES.map((name) => `drop table if exists temp.${name};`).join(''));
  }
}

/** Creates the temporary tables `matches`, with the ids of the old rows that go, and `additions`, with those of the new rows that come. */
async function findDifference(workspace: FileWorkspace, { columns, old, fresh }: ComparedRows): Promise<RowCounts> {
  const { connection } = workspace;
  const hashRows = newRowHash(columns);
  const storeHashes = async (table: string, side: RowFiles): Promise<void> => {
    await connection.run(`create temp table ${table} (${FILE} integer, ${ROW} bigint, low ubigint, high ubigint)`);
    await forEachBatch(workspace, side, columns, (rows) =>
      connection.run(`insert into ${table} from ${hashRows(rows, `${FILE}, ${ROW}`)}`),
    );
  };
  await storeHashes('old_rows', old);
  await storeHashes('new_rows', fresh);

  // Grouping all rows by their hash would take longer than hashing them. Most buckets have equal sums on both sides, and are left out.
  const both = '(select low, high, 1 as side from new_rows union all select low, high, -1 from old_rows)';
  const sumsOf = (rows: string): string => `select ${BUCKET} as bucket, count(*), sum(low), sum(high) from ${rows} group by bucket`;
  const buckets = `select bucket from (${sumsOf('old_rows')} union all ${sumsOf('new_rows')}) as sums(bucket, n, lows, highs)
    group by bucket, n, lows, highs having count(*) = 1`;
  const surplusOf = (rows: string, sign: number): string =>
    `select ${FILE}, ${ROW} from ${rows} join surplus using (low, high) where ${sign} * copies > 0
       qualify row_number() over (partition by low, high) <= abs(copies) order by 1`;
  await connection.run(
    `create temp table surplus as select low, high, sum(side)::bigint as copies from ${both}
       where ${BUCKET} in (${buckets}) group by low, high having copies <> 0;
     create temp table matches as ${surplusOf('old_rows', -1)};
     create temp table additions as ${surplusOf('new_rows', 1)}`,
  );
  return { addedRows: await countOf(workspace, 'additions'), removedRows: await countOf(workspace, 'matches') };
}

async function haveSameOrder(workspace: FileWorkspace): Promise<boolean> {
  const numbered = (rows: string): string => `select low, high, row_number() over (order by ${FILE}, ${ROW}) from ${rows}`;
  return (await countOf(workspace, `(${numbered('new_rows')} except ${numbered('old_rows')})`)) === 0;
}

/** @returns local files */
async function writeAdditions(workspace: FileWorkspace, { columns, fresh }: ComparedRows): Promise<TableFile[]> {
  const { connection, directory } = workspace;
  const written: TableFile[] = [];
  if ((await countOf(workspace, 'additions')) === 0) return written;
  // Otherwise a zero could change its sign, and differ again in each run.
  const isPlain = columns.some(({ type }) => /\b(FLOAT|DOUBLE)\b/.test(type));
  await forEachBatch(workspace, fresh, columns, async (rows, groupRows) => {
    const added = `select ${columnListSql(columns)} from ${rows} semi join additions using (${FILE}, ${ROW})`;
    const options = { fileSize: MERGED_FILE_SIZE, groupRows, isPlain };
    written.push(...(await writeFiles(connection, added, { columns, partitionedBy: [] }, directory, options)));
  });
  return written;
}
