/** Turns the tables and views of a container's DuckDB into changes of relations (relations-contract.ts). */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../datasets/client.ts';
import type { CopyWorkspace, WrittenRelation } from '../../fuxi/engine-contract.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { storableColumns } from '../engine/new-columns.ts';
import { describeColumnChanges, followColumns } from '../loads/follow-program.ts';
import type { Relation, RelationColumn } from '../relations-contract.ts';
import { withFileRows } from './file-rows.ts';
import { rowsOf, upload, writeRows } from './update-copy.ts';

export { readViewQuery } from '../engine/view-query.ts';
export { asTaskError } from './do-table-work.ts';

/** Two values of these types are equal only if no reader can tell them apart. That is not so for 0.0 and -0.0, or for one month and 30 days. */
const COMPARED_AS_THEY_ARE = /^(U?(TINY|SMALL|BIG|HUGE)INT|U?INTEGER|BOOLEAN|VARCHAR|BLOB|UUID|DATE|TIMESTAMP[A-Z_ ]*|DECIMAL\([\d,]+\))$/;

/** Writes the files of a table, unless `before` has the same columns and rows. @param query returns the rows. Errors: InvalidSql. */
export async function writeTable(
  workspace: CopyWorkspace,
  before: Relation | undefined,
  given: readonly RelationColumn[],
  query: string,
): Promise<WrittenRelation> {
  const rows = await count(workspace.connection, `(${query})`);
  const mayBeSame = before?.query === null && hasColumns(before, given) && before.files && rowsOf(before.files) === rows;
  if (mayBeSame && (rows === 0 || (await hasSameRows(workspace, before, query)))) return { ...unchanged(before, given), rows };
  const storable = await storableColumns(workspace, given, async () => workspace.allowsPortable);
  const columns = numberColumns(before, storable, { isView: false });
  const files = await upload(workspace, await writeRows(workspace, columns, query));
  return { columns, content: { kind: 'table', files }, rows };
}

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

/** Compares exactly, and in any order. Both sides have equally many rows. */
function hasSameRows(workspace: CopyWorkspace, { columns, files }: Relation, query: string): Promise<boolean> {
  const { connection } = workspace;
  const values = columns.map(({ name, type }, i) => {
    const value = `${quotedName(name)}::${type}`;
    return `${COMPARED_AS_THEY_ARE.test(type) ? value : `${value}::varchar`} as c${i}`;
  });
  const differs = columns.map((_, i) => `old.c${i} is distinct from new.c${i}`).join(' or ');
  return withFileRows(workspace, { files: files!, columns }, async (stored) => {
    const oldRows = `(select ${values} from ${stored})`;
    const newRows = `(select ${values} from (${query}))`;
    // Most tables keep their order, which is the cheaper comparison.
    if ((await count(connection, `(from ${oldRows} old positional join ${newRows} new where ${differs} limit 1)`)) === 0) return true;
    return (await count(connection, `(${newRows} except all ${oldRows} limit 1)`)) === 0;
  });
}

const count = async (connection: DuckDBConnection, rows: string): Promise<number> =>
  Number((await connection.runAndReadAll(`select count(*) from ${rows}`)).value(0, 0));
