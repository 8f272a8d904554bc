import type { InjectedSinks } from '@temporalio/worker';
import { succeeds } from '../../services/base/errors.ts';
import type { BatchSinks } from '../../services/fuxi/attempt-contract.ts';
import { TUBO_SERVICE } from '../../services/fuxi/contract.ts';
import { tuboService } from '../../services/fuxi/tubo-contract.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';

/** Passes a workflow's cancellations on to the nodes. It does not wait for them, since a dead node must not hold up the workflow. */
export const batchSinks = (kuafu: KuafuClient, cluster: string): InjectedSinks<BatchSinks> => ({
  tubo: {
    cancelBatch: {
      fn: (_, node, batch) => void succeeds(kuafu.service(tuboService, `nuwa://${cluster}/${TUBO_SERVICE}/${node}`).cancelBatch(batch)),
    },
  },
});
