import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { systemClock } from '../../services/base/clock.ts';
import type { Logger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { OSS_WORKFLOWS, type ossWorkService } from '../../services/oss/work-contract.ts';
import { isExpiryPaused } from '../backup/restored-file.ts';

const POLL_MS = 10 * 60_000;

/**
 * Once a day, starts the workflows that object storage needs: for lifecycle rules, and to free the space of deleted objects. Every worker polls; the
 * workflow id contains the date, so only one start succeeds.
 */
export function startDailyOssWork({
  ossWork,
  client,
  log,
}: {
  ossWork: ServiceClient<typeof ossWorkService>;
  client: Client;
  log: Logger;
}): Loop {
  const round = async (): Promise<void> => {
    const day = new Date().toISOString().slice(0, 10);
    for (const kind of (await ossWork.wanted({})).kinds) {
      if (kind === 'lifecycle' && (await isExpiryPaused(process.env.FEITIAN_DIR))) continue;
      const workflowId = `oss-${kind}-${day}`;
      try {
        await client.workflow.start(OSS_WORKFLOWS[kind], {
          taskQueue: FEITIAN_QUEUE,
          workflowId,
          workflowIdReusePolicy: 'REJECT_DUPLICATE',
          args: [{ user: 'oss' }],
        });
        log.info({ workflowId }, 'oss.work_started');
      } catch (error) {
        if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
      }
    }
  };
  return startLoop({ name: 'oss.daily_work', intervalMs: POLL_MS, clock: systemClock, log, round });
}
