import { sql } from 'drizzle-orm';
import { combinedSelect } from '../../base/combined.ts';
import type { Queryable } from '../../base/database.ts';
import type { SqlFunction } from '../../fuxi/query-contract.ts';
import type { PartitionedRows, StoredRows } from '../../fuxi/tables-contract.ts';
import { batchOfFile } from '../core/batches.ts';
import { partitionColumns, type TableLayout } from '../core/load-target.ts';
import { isUnfilled } from '../core/provisional-columns.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { functionAt } from '../core/table-name.ts';
import { createFunctionStore } from '../store/function-store.ts';
import { readTableRowAt } from '../store/read-table-at.ts';
import { readDefinition } from '../store/read-tables.ts';
import { TAGS_SQL, versionedFile } from '../store/same-rows.ts';
import { datesOfColumn } from '../store/text-dates.ts';

/** A table as jobs see it. */
export const tableRows = (table: TableLayout, files: readonly Omit<TableFile, 'rows'>[]): PartitionedRows => ({
  files: files.map(({ path, size, partition, ranges }) => ({
    ...versionedFile({ path, ranges }),
    size,
    partition,
    ...(ranges?.batch && { batch: batchOfFile({ ranges }) }),
  })),
  partitionedBy: partitionColumns(table).map(({ name }) => name),
  columns: table.columns.map((column) => {
    const { name, type, key } = column;
    return { name, type, ...(key === undefined ? {} : { key }), ...datesOfColumn(column, files) };
  }),
});

export const storedRows = (table: StoredTable): StoredRows => ({
  ...tableRows(table, table.files),
  ...(isUnfilled(table) && { isEmpty: true }),
  defaults: Object.fromEntries(table.columns.flatMap((column) => (column.default === undefined ? [] : [[column.name, column.default]]))),
  firstDays: firstDaysOf(table),
});

function firstDaysOf({ columns, files }: StoredTable): StoredRows['firstDays'] {
  const days: StoredRows['firstDays'] = {};
  for (const { id, name } of columns.filter(({ type }) => /^(DATE|TIMESTAMP|VARCHAR)/.test(type)))
    for (const { ranges } of files) {
      const [day] = /^\d{4}-\d\d-\d\d/.exec(ranges?.[id]?.min ?? '') ?? [];
      if (day !== undefined && !(days[name]! <= day)) days[name] = day;
    }
  return days;
}

/** All that a function's results depend on. */
export const functionText = ({ parameters, returns, language, isStrict, program }: SqlFunction): string =>
  JSON.stringify([parameters, returns, language, isStrict, program]);

/** The text of a view or function. Undefined if there is none. */
export async function readDefinitionText(db: Queryable, location: string): Promise<string | undefined> {
  const name = functionAt(location);
  if (name === undefined) return (await readDefinition(db, location))?.query ?? undefined;
  return (await createFunctionStore(db).read([name])).map(functionText)[0];
}

const filesOf = combinedSelect<{ name: string; values: string[] }, Omit<TableFile, 'rows'>>(
  'name text, "values" jsonb',
  sql`select path, bytes as size, partition, ${TAGS_SQL} as ranges from odps.table_files where "table" = given.name and partition @> given."values"`,
);

/** Reads a table's columns, and lists the files whose partition has all of `values`. Undefined for a missing table or a view. */
export async function readTableMetadata(
  db: Queryable,
  name: string,
  { values = [] }: { values?: string[] } = {},
): Promise<PartitionedRows | undefined> {
  const table = await readDefinition(db, name);
  if (!table || table.query !== null) return undefined;
  return tableRows(table, await filesOf(db, { name, values }));
}

export async function lockTable(tx: Queryable, name: string): Promise<PartitionedRows['columns'] | undefined> {
  const table = await readDefinition(tx, name, { lock: true });
  return table && tableRows(table, []).columns;
}

export async function readPreviousVersion(tx: Queryable, name: string): Promise<PartitionedRows> {
  const table = (await readDefinition(tx, name))!;
  const previous = await readTableRowAt(tx, table, { version: table.version - 1 }, { holds: false });
  // A partition column gets a new id only while the table has no files.
  return tableRows(previous.files.length > 0 ? previous : { ...previous, partitionedBy: [] }, previous.files);
}

export const withoutStatistics = (files: readonly TableFile[]): TableFile[] => files.map((file) => ({ ...file, ranges: null }));
