import { deletedRowsOf } from '../../base/deletion-vectors.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { columnStatistics } from '../../datasets/core/column-statistics.ts';
import { readFooter } from '../../datasets/core/parquet-footer.ts';
import { readFooterBytes } from '../../datasets/parquet/infer-parquet-schema.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import type { RowCounts } from '../sql-contract.ts';

const FILES_AT_ONCE = 16;

/** Adds up what the writers of Parquet files have counted in their footers. */
export async function countRows(files: readonly TableFile[], columns: readonly string[]): Promise<RowCounts> {
  const counts = { rows: 0, withoutNulls: [...columns] };
  await inParallelUntilFailure(
    files.filter(({ size }) => size > 0),
    FILES_AT_ONCE,
    async (file) => {
      const found = columnStatistics(readFooter(await readFooterBytes(file)));
      counts.rows += found.rows - deletedRowsOf(file.path);
      if (found.rows > 0) counts.withoutNulls = counts.withoutNulls.filter((name) => found.columns.get(name)?.hasNoNulls);
    },
  );
  return counts;
}
