/** Turns the tables and views of a container's DuckDB into changes of relations (relations-contract.ts). */

import { rm } from 'node:fs/promises';
import { COMPARED_BYTES_MIN, isSmallDifference, MANY_ROWS_DIFFER, type RowCounts } from '../../fuxi/differences-contract.ts';
import type { CopyWorkspace, TableQuery, WrittenRelation } from '../../fuxi/engine-contract.ts';
import { isSameLayout } from '../core/load-target.ts';
import { sortsRows } from '../core/sorts-rows.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { storableColumns } from '../engine/new-columns.ts';
import { describeColumnChanges, followColumns } from '../loads/follow-program.ts';
import type { Relation, RelationColumn } from '../relations-contract.ts';
import { sizeOfFiles } from './table-work.ts';
import { compareWithLocal, rowsOf, upload, writeRows } from './update-copy.ts';

export { readViewQuery } from '../engine/view-query.ts';
export { asTaskError } from './do-table-work.ts';

/** Writes the files of a table, or only its difference. Errors: InvalidSql. */
export async function writeTable(
  workspace: CopyWorkspace,
  before: Relation | undefined,
  given: readonly RelationColumn[],
  { query, definition }: TableQuery,
): Promise<WrittenRelation> {
  const storable = await storableColumns(workspace, given);
  const columns = numberColumns(before, storable, { isView: false });
  const local = await writeRows(workspace, columns, query);
  const rows = rowsOf(local);
  const isLarge = sizeOfFiles(local) > COMPARED_BYTES_MIN;
  const isSorted = sortsRows(definition ?? '');
  const old = before?.query === null && hasLayout(before, columns) ? before.files : undefined;
  const isFew = (counts: RowCounts): boolean =>
    isLarge && !isSorted ? isSmallDifference(counts, rowsOf(old!)) : counts.addedRows + counts.removedRows === 0;
  const difference = old && (await compareWithLocal(workspace, { columns, files: old }, local, { isFew, keepsOrder: isSorted }));
  if (!difference) {
    const because = !old ? 'its columns change' : isSorted ? 'its model has "order by"' : MANY_ROWS_DIFFER;
    const content = { kind: 'table', files: await upload(workspace, local) } as const;
    return { columns, content, rows, ...(isLarge && before?.files && { replacement: { way: 'whole', because } }) };
  }
  await Promise.all(local.map(({ path }) => rm(path)));
  const { add, remove, ...counts } = difference;
  if (add.length + remove.length === 0) return { ...unchanged(before!, given), rows };
  return { columns, content: { kind: 'table', files: add, remove }, rows, replacement: { way: 'difference', ...counts } };
}

/** `not null` has no effect on the files. */
const hasLayout = (before: Relation, columns: TableColumn[]): boolean =>
  !before.isPartitioned &&
  isSameLayout(
    { columns: before.columns.map(({ isRequired: _, ...column }) => column), partitionedBy: [] },
    { columns, partitionedBy: [] },
  );

export function writeView(
  before: Relation | undefined,
  given: readonly RelationColumn[],
  { query, reads }: { query: string; reads: string[] },
): WrittenRelation {
  if (before?.query === query && hasColumns(before, given)) return unchanged(before, given);
  return { columns: numberColumns(before, given, { isView: true }), content: { kind: 'view', query, reads } };
}

const hasColumns = (before: Relation, given: readonly RelationColumn[]): boolean =>
  describeColumnChanges(before.columns, given).length === 0;

/** A column keeps its comment unless it gets another. */
const unchanged = ({ columns }: Relation, given: readonly RelationColumn[]): WrittenRelation => ({
  columns: columns.map((column, i) => ({ ...column, comment: given[i]!.comment ?? column.comment })),
  content: { kind: 'unchanged' },
});

/** The columns of a view have no stored form, so a table never takes over their ids. New rows need not meet the old columns' `not null`. */
function numberColumns(before: Relation | undefined, given: readonly RelationColumn[], { isView }: { isView: boolean }): TableColumn[] {
  if (!before) return given.map((column, i) => ({ ...column, id: i + 1 }));
  const isSameKind = isView === (before.query !== null);
  const earlier = isSameKind
    ? { columns: before.columns, past: before.pastColumns }
    : { columns: [], past: [...before.pastColumns, ...before.columns] };
  return followColumns(earlier, given).map(({ id, name, type, isPortable, key, isRetyped, comment }, i) => ({
    ...{ id, name, type, isPortable, key, isRetyped },
    comment: given[i]!.comment ?? comment,
  }));
}
