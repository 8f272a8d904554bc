import { asJobFailure } from '../failures.ts';
import { findTaskTable, rowsToLoad } from '../inputs/find-tables.ts';
import { type BegunLoad, loadRows, type TaskLoad } from '../publish/load-task-table.ts';
import type { FuxiServices } from '../services.ts';

/** `loadRows` as an activity of its own. */
export function createLoadTaskTable(services: FuxiServices) {
  return async function loadTaskTable(load: TaskLoad): Promise<BegunLoad> {
    const found = await findTaskTable(services, load.runId, load.table).catch((error) => {
      throw asJobFailure(error, `reading the rows of ${load.table.task}`);
    });
    return loadRows(services, load, rowsToLoad(found));
  };
}
