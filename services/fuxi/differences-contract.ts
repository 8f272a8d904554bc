/**
 * A load that replaces a large table is first staged whole. The task `<task>.compare` then compares its files with the table's, and the load becomes
 * their *difference* if that is small. Otherwise it stays as it was staged.
 */

import { quantity } from '../base/units.ts';
import { sortsRows } from '../odps/relations-contract.ts';
import type { Job, Task } from './core/document/job.ts';
import { upstreamOf } from './core/document/task-graph.ts';
import { CHANGED_SHARE_MAX } from './core/plan/carried-files.ts';
import type { QueryPlan } from './query-contract.ts';
import type { LoadedTable, StoredRows, TableDestination, TableRows } from './tables-contract.ts';

export interface RowCounts {
  addedRows: number;
  removedRows: number;
}

/** How a run has replaced a large table. `isOfKeys`: all rows of the changed keys of a query count, also equal ones. */
export type Replacement = { way: 'whole'; because: string } | ({ way: 'difference'; isOfKeys?: true } & RowCounts) | { way: 'unchanged' };

export const REPLACEMENT_WAYS: readonly Replacement['way'][] = ['whole', 'difference', 'unchanged'];

export function describeReplacement(table: string, replacement: Replacement): string {
  if (replacement.way === 'unchanged') return `the table ${table} has these rows already, and keeps its version`;
  if (replacement.way === 'whole') return `the table ${table} is written whole: ${replacement.because}`;
  const { addedRows, removedRows, isOfKeys } = replacement;
  const part = isOfKeys ? 'the rows of the changed keys' : 'its difference';
  return `the table ${table} gets only ${part}: ${quantity(addedRows, 'row')} added, ${quantity(removedRows, 'row')} removed`;
}

export const MANY_ROWS_DIFFER = 'a fifth or more of its rows differ';

/** A smaller table is written whole in less time than a comparison takes. */
export const COMPARED_BYTES_MIN = 8 << 20;

export const isSmallDifference = ({ addedRows, removedRows }: RowCounts, rowsBefore: number): boolean =>
  Math.max(addedRows, removedRows) < CHANGED_SHARE_MAX * rowsBefore;

/** A difference loses the order of the rows. @returns undefined if nobody has asked for one. The views of a query are not known here. */
export function whyKeepsOrder({ tasks }: Pick<Job, 'tasks'>, task: Task): string | undefined {
  if (queryOf(task) === undefined) return 'its program may have sorted the rows';
  if (task.forEach) return 'its rows are in the order of "forEach"';
  const sorted = upstreamOf(tasks, task.name).find(hasOrderBy);
  return sorted && `${sorted.name} has "order by"`;
}

export const asksForOrder = (job: Pick<Job, 'tasks'>, task: Task): boolean =>
  task.load !== undefined && whyKeepsOrder(job, task) !== undefined;

/** Each of a job's tasks asks about all before it. */
const sorting = new WeakMap<Task, boolean>();

function hasOrderBy(task: Task): boolean {
  if (!sorting.has(task)) sorting.set(task, sortsRows(queryOf(task) ?? ''));
  return sorting.get(task)!;
}

function queryOf({ program }: Task): string | undefined {
  if (program.kind === 'extract') return program.source.query ?? '';
  return program.kind === 'sql' ? program.sql : undefined;
}

/** A SQL table that has exactly the rows of a task, so that no copy of them is kept. */
export interface StoredOutput {
  /** Finds the load in lineage, for as long as the table has its rows. */
  content: string;
  /** A hash of the names and types of the columns. */
  columns: string;
}

/** What is known of a task's table besides its own files. */
export interface KeptRows {
  /** Identifies the rows for later tasks, in place of the hash of their files. Equal rows in another order keep it. */
  rowsVersion?: string | undefined;
  stored?: StoredOutput | undefined;
  /** Set for a run that reads the SQL table's files in place of the task's. */
  storedRows?: Pick<TableRows, 'files' | 'columns'> | undefined;
}

export type ComparedTable =
  | { replacement: Replacement & { way: 'whole' } }
  | { replacement: Replacement & { way: 'difference' }; loaded: LoadedTable }
  | { replacement: Replacement & { way: 'unchanged' }; table: StoredRows };

/** What jobs need of differences in the worker. */
export interface Differences {
  /** Whether the table, after a load that replaces it, returns these rows with the same columns and values. */
  storesExactly(destination: TableDestination, rows: TableRows): Promise<boolean>;
  /** For a load whose files are written. Run the `plan`, and give `finish` its `directory` and the output of its instance. */
  begin(load: LoadedTable): Promise<{ plan: QueryPlan; directory: string } | { whyWhole: string }>;
  finish(load: LoadedTable, output: string): Promise<ComparedTable>;
  /** The table as a finished load that replaces it would leave it. Undefined if the commit would refuse the load now. */
  rowsAfter(load: LoadedTable): Promise<(Pick<TableRows, 'files' | 'columns'> & { rows: number }) | undefined>;
}
