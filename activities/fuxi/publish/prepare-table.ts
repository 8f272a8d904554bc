import { retryUntilSuccess } from '../../../services/base/retry-until-success.ts';
import type { IndexedOutputs, IndexRequest } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { withMovedTable } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { Exchange } from '../../../services/fuxi/master-contract.ts';
import { createIndexOutputs } from '../reuse/keep-outputs.ts';
import { createExchange } from '../run/exchange.ts';
import type { FuxiServices } from '../services.ts';
import { assertNotRestored, withoutExpiredClearance } from './check-restored.ts';
import { type ComparedLoad, createCompareLoads } from './compare-loads.ts';
import { inspectLoad, type LoadNotes, loadNotes } from './find-load-notes.ts';
import { type BegunLoad, createLoadTaskTable, type TaskLoad } from './load-task-table.ts';

const RELEASE_BACKOFF = { firstMs: 1_000, maxMs: 1_000 };

interface PreparedTable extends LoadNotes {
  compared: ComparedLoad;
  /** Absent if the table has these rows already. */
  loaded: BegunLoad | undefined;
  indexed: IndexedOutputs | undefined;
  /** FuxiMaster did not take the containers back. That must not hold up publishing, so the workflow tries again. */
  isUnreleased: boolean;
}

/** All steps between a job's last task and its commit, for one SQL table. None makes anything visible. Idempotent. Failures: those of the steps. */
export function createPrepareTable(services: FuxiServices) {
  return async ({ load, release, index }: { load: TaskLoad; release?: Exchange; index?: IndexRequest }): Promise<PreparedTable> => {
    const preparing = new AbortController();
    const retries = { signal: preparing.signal, backoff: RELEASE_BACKOFF, onFailure() {} };
    const releasing = release && retryUntilSuccess(() => createExchange(services)(release), retries);
    const prepared = await prepare(services, load, index).finally(() => preparing.abort());
    return { ...prepared, isUnreleased: release !== undefined && (await releasing) === undefined };
  };
}

async function prepare(services: FuxiServices, given: TaskLoad, index?: IndexRequest): Promise<Omit<PreparedTable, 'isUnreleased'>> {
  const load = { ...given, destination: await withoutExpiredClearance(services, given.destination) };
  const inspected = await inspectLoad(services, load);
  const { target, rows, columnChanges } = inspected;
  if (target) await assertNotRestored(services, load.destination, target);
  const compared = (await createCompareLoads(services)({ runId: load.runId, loads: [load] }))[0]!;
  // An earlier program may have loaded the same rows into other columns.
  if (columnChanges.length > 0) compared.unchanged = undefined;
  if (compared.unchanged && target) await services.sqlTables.confirmProgram(load.destination, rows, target.version);
  const loaded = compared.unchanged ? undefined : await createLoadTaskTable(services)(load);
  const indexed =
    index && (await createIndexOutputs(services)(loaded?.movesTo ? withMovedTable(index, load.table, loaded.movesTo) : index));
  return { indexed, ...loadNotes(load, inspected), compared, loaded };
}
