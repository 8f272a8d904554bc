import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { LoadedTable, TableLoad } from '../../../services/fuxi/tables-contract.ts';
import { asJobFailure } from '../failures.ts';
import { findTaskTable } from '../inputs/find-tables.ts';
import type { FuxiServices } from '../services.ts';
import { loadTable } from './load-table.ts';

export type TaskLoad = { runId: string; table: TaskTable } & Omit<TableLoad, 'rows'>;

/** Writes the table of a finished task as new files of a SQL table, for `publishJob`. Failures: those of `loadTable`. */
export function createLoadTaskTable(services: FuxiServices) {
  return async function loadTaskTable({ runId, table, ...load }: TaskLoad): Promise<LoadedTable> {
    const { files, reading } = await findTaskTable(services, runId, table).catch((error) => {
      throw asJobFailure(error, `reading the rows of ${table.task}`);
    });
    const rows = { files: files.map(({ path, size }) => ({ path, size })), columns: reading.columns, isEmpty: reading.isEmpty };
    return loadTable(services, { runId, task: table.task, rows, ...load });
  };
}
