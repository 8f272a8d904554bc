import type { TaskLoad } from '../../activities/fuxi/publish/load-task-table.ts';
import { prepareLoad } from '../../activities/fuxi/publish/prepare-loads.ts';
import { createIndexOutputs } from '../../activities/fuxi/reuse/keep-outputs.ts';
import { createExchange } from '../../activities/fuxi/run/exchange.ts';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import { retryUntilSuccess } from '../../services/base/retry-until-success.ts';
import type { IndexedOutputs, IndexRequest } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { withMovedTable } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import type { Exchange } from '../../services/fuxi/master-contract.ts';
import type { PreparedLoad } from '../../services/fuxi/writes-contract.ts';

const RELEASE_BACKOFF = { firstMs: 1_000, maxMs: 1_000 };

interface PreparedTable extends PreparedLoad {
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

async function prepare(services: FuxiServices, load: TaskLoad, index?: IndexRequest): Promise<Omit<PreparedTable, 'isUnreleased'>> {
  const prepared = await prepareLoad(services, load);
  const { loaded } = prepared;
  return {
    ...prepared,
    indexed: index && (await createIndexOutputs(services)(loaded?.movesTo ? withMovedTable(index, load.table, loaded) : index)),
  };
}
