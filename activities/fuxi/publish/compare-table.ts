/** The activities before and after the task that compares a staged load with its table (services/fuxi/differences-contract.ts). */

import type { EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { Replacement } from '../../../services/fuxi/differences-contract.ts';
import type { LoadedTable, StoredRows } from '../../../services/fuxi/tables-contract.ts';
import type { BegunLoad, FinishedComparison } from '../../../services/fuxi/writes-contract.ts';
import { hashFileList, tableVersionList } from '../../../services/lineage/client.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { outputFiles } from '../inputs/output-files.ts';
import { findCapacity } from '../plan/find-capacity.ts';
import type { FuxiServices } from '../services.ts';
import { asLoadFailure } from './load-table.ts';
import { planWriter } from './load-task-table.ts';

interface LoadOfRun {
  runId: string;
  loaded: LoadedTable;
}

/** The steps after hashing gain little from more. */
const CPUS_MAX = 4;

/** Plans the task, unless the table must be written whole. Idempotent. Failures: StorageFailed. */
export function createBeginComparison(services: FuxiServices) {
  async function begin({ runId, loaded, writer }: LoadOfRun & { writer: EncodedTask }): Promise<BegunLoad | Replacement> {
    const begun = await services.sqlTables.differences.begin(loaded);
    if ('whyWhole' in begun) return { way: 'whole', because: begun.whyWhole };
    const capacity = await findCapacity(services, writer.resources);
    const cpu = Math.min(CPUS_MAX, capacity.cores, capacity.largest.cpu);
    const request = {
      runId,
      loaded: { ...loaded, directory: begun.directory },
      writer,
    };
    return { ...request.loaded, writing: await planWriter(services.pangu, request, begun.plan, capacity, cpu) };
  }

  return (request: Parameters<typeof begin>[0]): ReturnType<typeof begin> =>
    withHeartbeats(() => begin(request)).catch((error) => Promise.reject(asLoadFailure(error, `comparing ${request.loaded.table}`)));
}

/** Idempotent. Failures: StorageFailed. */
export function createFinishComparison(services: FuxiServices) {
  async function finish({ runId, loaded, written }: LoadOfRun & { written: TaskTable }): Promise<FinishedComparison> {
    const [output] = await outputFiles(services.pangu, runId, written);
    const compared = await services.sqlTables.differences.finish(loaded, output!.path);
    const { replacement } = compared;
    if ('loaded' in compared) return { replacement, difference: compared.loaded };
    return 'table' in compared ? { replacement, same: await asUnchanged(services, loaded.table, compared.table) } : { replacement };
  }

  return (request: Parameters<typeof finish>[0]): Promise<FinishedComparison> =>
    withHeartbeats(() => finish(request)).catch((error) => Promise.reject(asLoadFailure(error, `comparing ${request.loaded.table}`)));
}

/** The load takes the `content` of the one that has written these rows, since later tasks know the rows by that. */
async function asUnchanged(
  { findUnchangedLoad }: FuxiServices,
  location: string,
  table: StoredRows,
): Promise<FinishedComparison['same'] & {}> {
  const version = hashFileList(tableVersionList(location, table));
  const earlier = await findUnchangedLoad({ replaced: location });
  return { unchanged: { output: { location }, version }, ...(earlier?.version === version && { content: earlier.content }) };
}
