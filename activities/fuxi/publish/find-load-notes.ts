import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { findTaskTable } from '../inputs/find-tables.ts';
import type { FuxiServices } from '../services.ts';
import { asLoadFailure } from './load-table.ts';

interface LoadNotesRequest {
  runId: string;
  table: TaskTable;
  destination: TableDestination;
}

/** Names the columns of a SQL table that a finished task's rows lack, since the load fills them with their default or null. Failures: InvalidJob, StorageFailed. */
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
        if (isEmpty || missing.length === 0) return [];
        return [
          `${table.task}: the rows lack columns of the table ${destination.table}, which get their default or null: ${missing.join(', ')}`,
        ];
      } catch (error) {
        throw asLoadFailure(error, `loading ${destination.table}`);
      }
    });
}
