/** Starts the remedy (a repair workflow, with the input `target`) for each firing alert that has one. All workers use one id, so it runs once. */
import { systemClock } from '../../../services/base/clock.ts';
import { hasCode } from '../../../services/base/errors.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import type { shennongService } from '../../../services/shennong/contract.ts';
import { remedyId, remedyTargetOf } from '../../../services/shennong/core/remedy-targets.ts';
import { REMEDY_WORKFLOW_TYPE } from '../../../services/shennong/remedy-contract.ts';
import { type MaintenanceServices, startUnlessIdInUse } from './maintenance.ts';

const POLL_MS = 10_000;

type Services = Pick<MaintenanceServices, 'client' | 'log'> & { shennong: ServiceClient<typeof shennongService> };

export function startRemedies({ shennong, client, log }: Services): Loop {
  let started = new Set<string>();
  const round = async (signal: AbortSignal): Promise<void> => {
    const { events } = await shennong.firing({}, { signal });
    for (const event of events) {
      const [target, workflowId] = [remedyTargetOf(event), remedyId(event)];
      if (!target || started.has(workflowId)) continue;
      const options = { workflowId, args: [target], staticSummary: `remedy for ${event.alert}` };
      await startUnlessIdInUse(client, REMEDY_WORKFLOW_TYPE, { ...options, workflowIdReusePolicy: 'REJECT_DUPLICATE' });
    }
    started = new Set(events.map(remedyId));
  };
  // These errors are logged only as info, because a cluster need not run Shennong.
  const isTransient = (error: unknown): boolean => hasCode(error, 'Unavailable', 'DeadlineExceeded');
  return startLoop({ name: 'remedies', intervalMs: POLL_MS, clock: systemClock, isTransient, log, round });
}
