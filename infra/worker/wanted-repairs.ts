import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { quantity } from '../../services/base/units.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { MasterContract } from '../../services/pangu/master-contract.ts';
import { PANGU_WORKFLOWS, REPAIR_ID } from '../../services/pangu/work-contract.ts';

const POLL_MS = 5_000;
/** Minimum time between two repair workflows, so that a repair that could not copy everything is not restarted at once. */
const REPAIR_INTERVAL_MS_MIN = 60_000;

/**
 * Starts repair workflows for Pangu. Its masters have no access to Temporal, so `controlState` only reports that many replicas are missing (`lacking`
 * has the totals). All workers poll for this, and start the workflow with the same id, so that only one runs. While no worker polls, the masters
 * repair by themselves.
 */
export function startWantedRepairs(
  { panguMaster, client, log }: { panguMaster: ServiceClient<MasterContract>; client: Client; log: Logger },
  { askMs = POLL_MS }: { askMs?: number } = {},
): { stop(): Promise<void> } {
  const stopping = new AbortController();
  const run = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      let pauseMs = askMs;
      try {
        const { repairWanted, lacking } = await panguMaster.controlState({});
        if (repairWanted) {
          await client.workflow.start(PANGU_WORKFLOWS.repair, {
            taskQueue: FEITIAN_QUEUE,
            workflowId: REPAIR_ID,
            workflowIdConflictPolicy: 'USE_EXISTING',
            args: [{ user: 'pangu' }],
            staticSummary: `${quantity(lacking?.chunks ?? 0, 'chunk lacks', 'chunks lack')} replicas`,
          });
          log.info({ workflowId: REPAIR_ID, ...lacking }, 'repair.started');
          pauseMs = REPAIR_INTERVAL_MS_MIN;
        }
      } catch (error) {
        log.info({ error: messageOf(error) }, 'repair.not-asked');
      }
      await delay(pauseMs, undefined, { signal: stopping.signal }).catch(() => {});
    }
  };
  const running = run();
  return {
    stop: () => {
      stopping.abort();
      return running;
    },
  };
}
