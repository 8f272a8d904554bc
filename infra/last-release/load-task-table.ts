import { asJobFailure } from '../../activities/fuxi/failures.ts';
import { findTaskTable, rowsToLoad } from '../../activities/fuxi/inputs/find-tables.ts';
import { loadRows, type TaskLoad } from '../../activities/fuxi/publish/load-task-table.ts';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import type { BegunLoad } from '../../services/fuxi/writes-contract.ts';

/** `loadRows` as an activity of its own. */
export function createLoadTaskTable(services: FuxiServices) {
  return async function loadTaskTable(load: TaskLoad): Promise<BegunLoad> {
    const found = await findTaskTable(services, load.runId, load.table).catch((error) => {
      throw asJobFailure(error, `reading the rows of ${load.table.task}`);
    });
    return loadRows(services, load, rowsToLoad(found));
  };
}
