/**
 * Checks read a table before their job's loads are staged. So the loads' changes have no files yet: applying them gives the table's columns and the
 * files that stay, and a query adds the rows of the tasks. It also does a merge's removal of single rows, which a task does later.
 */

import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { PartitionedRows, PendingLoad, TablePreview } from '../../fuxi/tables-contract.ts';
import { applyChange, tableBeforeCreation } from '../core/apply-change.ts';
import { inBatch } from '../core/batches.ts';
import { combineLoads } from '../core/combine-changes.ts';
import { changeOfLoad, type LoadPlan } from '../core/load-change.ts';
import { partitionColumns, type TableLayout } from '../core/load-target.ts';
import type { TableFile } from '../core/stored-table.ts';
import { findColumn, type TableColumn } from '../core/table-columns.ts';
import { defaultSql } from '../core/values-query.ts';

/** @param plans one for each load. @param stored the table's present files, and the identifier for those that stay. Errors: InvalidSql. */
export function previewLoads(
  loads: readonly PendingLoad[],
  plans: readonly LoadPlan[],
  stored: { name: string; files: PartitionedRows['files'] },
): TablePreview {
  const change = combineLoads(plans.map((plan) => changeOfLoad(plan, { owner: '', newId: '' })));
  const { written, replaces = written } = change.expects.columns[0];
  const before = { ...tableBeforeCreation(change), ...replaces, files: stored.files.flatMap(asTableFile) };
  const after = applyChange(before, change, Date.now());
  const keptPaths = after.files.map(({ path }) => path);

  const added = loads.map((load, i) => loadedRowsSql(after, load, plans[i]!.partition));
  if (keptPaths.length === 0) return { keptPaths, query: added.join(' union all ') };
  const storedValue = ({ name }: TableColumn): string => (findColumn(before.columns, name) ? quotedName(name) : 'null');
  const present = `${selectSql(after, storedValue)} from ${quotedName(stored.name)}`;
  const key = [...new Set(change.key)].map(quotedName);
  const kept = change.key ? `select * from (${present}) anti join (${added[0]}) using (${key})` : present;
  return { keptPaths, query: [kept, ...added].join(' union all ') };
}

const asTableFile = ({ path, size, partition, batch }: PartitionedRows['files'][number]): TableFile[] =>
  inBatch([{ path, size, partition, rows: 0, ranges: null }], batch);

function loadedRowsSql(layout: TableLayout, { name, columns, isEmpty }: PendingLoad, partition: readonly string[]): string {
  if (isEmpty) return `${selectSql(layout, () => 'null')} where false`;
  const loadedValue = (column: TableColumn): string => {
    const constant = partition[partitionColumns(layout).indexOf(column)];
    if (constant !== undefined) return quoted(constant);
    if (findColumn(columns, column.name)) return quotedName(column.name);
    return column.default === undefined ? 'null' : defaultSql(column);
  };
  return `${selectSql(layout, loadedValue)} from ${quotedName(name)}`;
}

const selectSql = ({ columns }: TableLayout, sqlOf: (column: TableColumn) => string): string =>
  `select ${columns.map((column) => `cast(${sqlOf(column)} as ${column.type}) as ${quotedName(column.name)}`).join(', ')}`;
