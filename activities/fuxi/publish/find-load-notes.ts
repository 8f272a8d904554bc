import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
import { siblingBatches } from '../../../services/odps/core/batches.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { findTaskTable } from '../inputs/find-tables.ts';
import type { FuxiServices } from '../services.ts';
import { asLoadFailure } from './load-table.ts';

interface LoadNotesRequest {
  runId: string;
  table: TaskTable;
  destination: TableDestination;
}

export interface LoadNotes {
  notes: string[];
  /** Those of the `notes` that say why a result may be wrong. Workers of earlier releases return none. */
  warnings?: string[] | undefined;
}

/** Says what a load does besides writing a finished task's rows, such as filling the columns that they lack. Failures: InvalidJob, StorageFailed. */
export function describeLoad(services: FuxiServices, request: LoadNotesRequest): Promise<LoadNotes> {
  return withHeartbeats(() => findNotes(services, request)).catch((error) => {
    throw asLoadFailure(error, `loading ${request.destination.table}`);
  });
}

/** The activity for workflows of releases before 0.3. */
export function createFindLoadNotes(services: FuxiServices) {
  return async (request: LoadNotesRequest): Promise<string[]> => (await describeLoad(services, request)).notes;
}

async function findNotes(services: FuxiServices, { runId, table, destination }: LoadNotesRequest): Promise<LoadNotes> {
  const ofTask = (...notes: (string | false | undefined)[]): string[] => notes.flatMap((note) => (note ? `${table.task}: ${note}` : []));
  const target = await services.sqlTables.read(destination.table);
  if (target && 'query' in target) return { notes: [] };
  const { columns, isEmpty } = (await findTaskTable(services, runId, table)).reading;
  if (!target || target.isEmpty) {
    const untyped = isEmpty ? 'any column' : columns.flatMap(({ name, hasOnlyNulls }) => (hasOnlyNulls ? name : [])).join(', ');
    return {
      notes: ofTask(
        untyped && `the new table ${destination.table} has no value in ${untyped} yet; the first load with values sets the type`,
      ),
    };
  }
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
  return {
    notes: ofTask(
      filled,
      added.length > 0 && `the table ${destination.table} gets new columns: ${added.join(', ')}`,
      ...replaced.map((each) => `its rows replace those that were appended for ${each}`),
      doubled,
    ),
    warnings: ofTask(missing.some((name) => !Object.hasOwn(target.defaults, name)) && filled, doubled),
  };
}
