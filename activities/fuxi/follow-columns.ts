/**
 * Follows columns through a task without running it: its query is bound to empty tables that have the columns of its inputs. The checks of a job,
 * its forecast and the plan of a repository differ only in where they look up the columns of earlier tasks and of stored data.
 */

import type { TableColumn } from '../../services/datasets/contract.ts';
import { inlineValues } from '../../services/fuxi/core/columns/sql-values.ts';
import { countOf, isFromTask, valuesOf } from '../../services/fuxi/core/document/for-each.ts';
import { hasInput, tablesOf } from '../../services/fuxi/core/document/inputs.ts';
import { type SourceOf, type TableSource, type Task, tablePositionOf } from '../../services/fuxi/core/document/job.ts';
import { REJECTED_COLUMNS } from '../../services/fuxi/files-contract.ts';
import type { FuxiServices } from './services.ts';

/** Undefined if they are unknown. */
export type MaybeColumns = readonly TableColumn[] | undefined;
export type ColumnsByPort = Record<string, readonly TableColumn[]>;

/** `Found` has the columns, and what else the caller wants to know of them. */
export interface ColumnLookup<Found> {
  ofTask(name: string): Found | Promise<Found>;
  ofStored(port: string, source: SourceOf<'sql' | 'files'>): Found | Promise<Found>;
  /** For columns that need no lookup. */
  wrap(columns: MaybeColumns): Found;
}

/** It has neither field if the task could not be bound. */
export interface BoundQuery {
  columns?: TableColumn[] | undefined;
  /** What DuckDB says of the query. */
  problem?: string | undefined;
}

/** Looks up one table of the task after the other. @returns by port */
export async function lookUpInputs<Found>(task: Task, lookup: ColumnLookup<Found>): Promise<Record<string, Found>> {
  const inputs: Record<string, Found> = {};
  for (const [port, source] of Object.entries(tablesOf(task))) inputs[port] = await lookUpInput(port, source, lookup);
  return inputs;
}

function lookUpInput<Found>(port: string, source: TableSource, lookup: ColumnLookup<Found>): Found | Promise<Found> {
  switch (source.kind) {
    case 'task':
      return source.isRejected ? lookup.wrap(REJECTED_COLUMNS) : lookup.ofTask(source.task);
    case 'tree-table':
      return lookup.wrap(undefined);
    case 'sql':
    case 'files':
      return lookup.ofStored(port, source);
  }
}

export const areAllKnown = (inputs: Record<string, MaybeColumns>): inputs is ColumnsByPort =>
  Object.values(inputs).every((columns) => columns?.length);

/** The columns of a function or a command are known only when it has run. */
export async function bindQuery(
  services: Pick<FuxiServices, 'sql'>,
  task: Task,
  inputs: Record<string, MaybeColumns>,
): Promise<BoundQuery> {
  const sql = describableQuery(task);
  if (sql === undefined || !areAllKnown(inputs)) return {};
  return await services.sql.describe({ ...task.program, sql }, inputs);
}

/** The query of a task that reads or gives tables, and has no pipes from files or shuffles. With `forEach`, it has the first instance's values. */
export function describableQuery(task: Task): string | undefined {
  const { program, forEach } = task;
  if (program.kind !== 'sql' || program.functions || hasInput(task, 'files', 'shuffle')) return undefined;
  if (!hasInput(task, 'table') && tablePositionOf(task) < 0) return undefined;
  if (!forEach) return program.sql;
  if (isFromTask(forEach) || countOf(forEach) === 0 || task.mayFail) return undefined;
  return inlineValues(program.sql, valuesOf(forEach)[0]);
}
