/** The task `<task>.compare`: writes the difference between a table and the staged files that would replace it. */

import { reasonOf } from '../../base/errors.ts';
import { isSmallDifference, MANY_ROWS_DIFFER } from '../../fuxi/differences-contract.ts';
import type { WrittenFiles } from '../engine/changes/rewrite-file.ts';
import { type RowDifference, writeDifference } from './compare-rows.ts';
import type { FileWorkspace, Upload } from './file-rows.ts';
import { rowsOf } from './row-files.ts';
import type { TableWork } from './table-work.ts';

export type LoadComparison = WrittenFiles & (RowDifference | { whyWhole: string });

export async function compareLoad(
  workspace: FileWorkspace,
  { columns, old, fresh, markable }: Extract<TableWork, { kind: 'compare' }>,
  upload: Upload,
): Promise<LoadComparison> {
  const nothing = { add: [], returned: [] };
  try {
    const difference = await writeDifference(
      workspace,
      { columns, old: { files: old }, fresh: { files: fresh } },
      { isFew: (counts) => isSmallDifference(counts, rowsOf(old)), markable, upload },
    );
    return { ...nothing, ...(difference ?? { whyWhole: MANY_ROWS_DIFFER }) };
  } catch (error) {
    // The whole load needs none of the old files, so it also repairs a table that can't be read.
    return { ...nothing, whyWhole: `its rows could not be compared: ${reasonOf(error)}` };
  }
}
