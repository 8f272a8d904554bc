import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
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

/** Says what a load does besides writing a finished task's rows, such as filling the columns that they lack. Failures: InvalidJob, StorageFailed. */
export function createFindLoadNotes(services: FuxiServices) {
  return ({ runId, table, destination }: LoadNotesRequest): Promise<string[]> =>
    withHeartbeats(async () => {
      try {
        const target = await services.sqlTables.read(destination.table);
        if (target && 'query' in target) return [];
        const { columns, isEmpty } = (await findTaskTable(services, runId, table)).reading;
        if (!target || target.isEmpty) {
          const untyped = isEmpty ? 'any column' : columns.flatMap(({ name, hasOnlyNulls }) => (hasOnlyNulls ? name : [])).join(', ');
          return untyped
            ? [`${table.task}: the new table ${destination.table} has no value in ${untyped} yet; the first load with values sets the type`]
            : [];
        }
        const given = [...columns.map(({ name }) => name), ...Object.keys(destination.partition ?? {})].map((name) => name.toLowerCase());
        const missing = target.columns.map(({ name }) => name).filter((name) => !given.includes(name.toLowerCase()));
        const added = columns.map(({ name }) => name).filter((name) => !findColumn(target.columns, name));
        const { batch, addsColumns, needsAllColumns } = destination;
        return [
          !isEmpty &&
            !needsAllColumns &&
            missing.length > 0 &&
            `the rows lack columns of the table ${destination.table}, which get their default or null: ${missing.join(', ')}`,
          !isEmpty && addsColumns && added.length > 0 && `the table ${destination.table} gets new columns: ${added.join(', ')}`,
          batch && target.files.some((file) => file.batch === batch) && `its rows replace those that were appended for ${batch}`,
        ].flatMap((note) => (note ? `${table.task}: ${note}` : []));
      } catch (error) {
        throw asLoadFailure(error, `loading ${destination.table}`);
      }
    });
}
