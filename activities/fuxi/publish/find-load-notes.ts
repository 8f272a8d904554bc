import type { Notes } from '../../../services/base/notes.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { replacesAll, type StoredRows, type TableDestination, type TableRows } from '../../../services/fuxi/tables-contract.ts';
import { siblingBatches } from '../../../services/odps/core/batches.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { findTaskTable, rowsToLoad } from '../inputs/find-tables.ts';
import type { FuxiServices } from '../services.ts';
import { asLoadFailure } from './load-table.ts';

interface LoadNotesRequest {
  runId: string;
  table: TaskTable;
  destination: TableDestination;
}

export interface InspectedLoad {
  /** Absent if there is no such table yet. */
  target: (StoredRows & { version: number }) | undefined;
  rows: TableRows;
  /** Empty unless the table follows its program. */
  columnChanges: string[];
  /** The changes of enums in a table that keeps its columns. */
  labelChanges: string[];
}

/** Compares a finished task's columns with those of its SQL table. Failures: InvalidJob, StorageFailed. */
export function inspectLoad(services: FuxiServices, { runId, table, destination }: LoadNotesRequest): Promise<InspectedLoad> {
  return withHeartbeats(async () => {
    const found = await services.sqlTables.read(destination.table);
    const rows = rowsToLoad(await findTaskTable(services, runId, table));
    const changes = await services.sqlTables.columnChanges(destination, rows);
    return { target: found && 'query' in found ? undefined : found, rows, ...changes };
  }).catch((error) => Promise.reject(asLoadFailure(error, `loading ${destination.table}`)));
}

/** Workflows of earlier releases need `notes` even if it is empty. */
export type LoadNotes = Notes & { notes: string[] };

/** Says what a load does besides writing its rows, such as filling the columns that they lack. */
export function loadNotes(
  { table, destination }: LoadNotesRequest,
  { target, rows, columnChanges, labelChanges }: InspectedLoad,
): LoadNotes {
  const ofTask = (...notes: (string | false | undefined)[]): string[] => notes.flatMap((note) => (note ? `${table.task}: ${note}` : []));
  const { columns, isEmpty } = rows;
  if (!target || target.isEmpty) {
    const untyped = isEmpty ? 'any column' : columns.flatMap(({ name, hasOnlyNulls }) => (hasOnlyNulls ? name : [])).join(', ');
    return {
      notes: ofTask(
        untyped &&
          `the ${target ? '' : 'new '}table ${destination.table} has no value in ${untyped}; the next load with values sets the type`,
      ),
    };
  }
  if (columnChanges.length > 0)
    return { notes: ofTask(`the table ${destination.table} follows its program: the load ${columnChanges.join(', ')}`) };
  const { batch, supersedes = [], addsColumns, needsAllColumns, partition = {} } = destination;
  const given = [...columns, ...Object.keys(partition).map((name) => ({ name }))];
  const missing = isEmpty || needsAllColumns ? [] : target.columns.map(({ name }) => name).filter((name) => !findColumn(given, name));
  const added = isEmpty || !addsColumns ? [] : columns.map(({ name }) => name).filter((name) => !findColumn(target.columns, name));
  const filled =
    missing.length > 0 && `the rows lack columns of the table ${destination.table}, which get their default or null: ${missing.join(', ')}`;
  const batches = target.files.map((file) => file.batch);
  const others = batch ? siblingBatches(batches, batch) : [];
  const replaced = [...(batch && batches.includes(batch) ? [batch] : []), ...others.filter((other) => supersedes.includes(other))];
  const kept = !batches.includes(batch) && others.find((other) => !supersedes.includes(other));
  const doubled =
    kept &&
    `the table ${destination.table} keeps the rows that were appended for ${kept}; if the parameters were corrected, the period is now in it twice: backfill it, or name the old parameters in "supersedes"`;
  const trusted =
    destination.clearedAtMs !== undefined &&
    `"cleared" says that you have deleted this period's rows from ${destination.table}; otherwise they are now in it twice`;
  return {
    notes: ofTask(
      trusted,
      filled,
      filled &&
        replacesAll(destination) &&
        'a table drops columns only when its program changes, and never if it was created or altered in SQL',
      added.length > 0 && `the table ${destination.table} gets new columns: ${added.join(', ')}`,
      labelChanges.length > 0 && `in the table ${destination.table}, the load ${labelChanges.join(', ')}`,
      ...replaced.map((each) => `its rows replace those that were appended for ${each}`),
      doubled,
    ),
    warnings: ofTask(missing.some((name) => !Object.hasOwn(target.defaults, name)) && filled, doubled, trusted),
  };
}
