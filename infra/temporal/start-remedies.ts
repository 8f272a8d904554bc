/** Starts the remedy workflow for each firing alert that has one. Every worker does so, with the same workflow id, so that each firing gets only one. */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { systemClock } from '../../services/base/clock.ts';
import { hasCode } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { shennongService } from '../../services/shennong/contract.ts';
import { remedyId, troubleOf } from '../../services/shennong/core/troubles.ts';
import { REMEDY_WORKFLOW_TYPE } from '../../services/shennong/remedy-contract.ts';

const POLL_MS = 10_000;

export function startRemedies({
  shennong,
  client,
  log,
}: {
  shennong: ServiceClient<typeof shennongService>;
  client: Client;
  log: Logger;
}): Loop {
  let started = new Set<string>();
  const round = async (signal: AbortSignal): Promise<void> => {
    const { events } = await shennong.firing({}, { signal });
    for (const event of events) {
      const [trouble, workflowId] = [troubleOf(event), remedyId(event)];
      if (!trouble || started.has(workflowId)) continue;
      const options = { taskQueue: FEITIAN_QUEUE, workflowId, args: [trouble], staticSummary: `remedy for ${event.alert}` };
      await client.workflow.start(REMEDY_WORKFLOW_TYPE, { ...options, workflowIdReusePolicy: 'REJECT_DUPLICATE' }).catch((error) => {
        if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
      });
    }
    started = new Set(events.map(remedyId));
  };
  // A cluster need not have a Shennong.
  const isPassing = (error: unknown): boolean => hasCode(error, 'Unavailable', 'DeadlineExceeded');
  return startLoop({ name: 'remedies', intervalMs: POLL_MS, clock: systemClock, isPassing, log, round });
}
