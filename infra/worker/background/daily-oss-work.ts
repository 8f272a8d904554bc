import { systemClock } from '../../../services/base/clock.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import { OSS_WORKFLOWS, type ossWorkService } from '../../../services/oss/work-contract.ts';
import { isExpiryPaused } from '../../directory/restored-file.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { type MaintenanceServices, startUnlessIdInUse } from './maintenance.ts';

const POLL_MS = 10 * 60_000;

type Services = Pick<MaintenanceServices, 'client' | 'log'> & { ossWork: ServiceClient<typeof ossWorkService> };

/**
 * Once a day, starts the workflows that object storage needs (`wanted`): for lifecycle rules, and to free the space of deleted objects. Every worker
 * polls; the workflow id contains the date, so only one start succeeds. After a restore of the cluster, expiry is paused.
 */
export function startDailyOssWork({ ossWork, client, log }: Services): Loop {
  const round = async (): Promise<void> => {
    const day = new Date().toISOString().slice(0, 10);
    for (const kind of (await ossWork.wanted({})).kinds) {
      if (kind === 'lifecycle' && (await isExpiryPaused(process.env.FEITIAN_DIR))) continue;
      const workflowId = `oss-${kind}-${day}`;
      const staticSummary = workflowSummary(OSS_WORKFLOWS[kind]);
      const options = { workflowId, staticSummary, workflowIdReusePolicy: 'REJECT_DUPLICATE' as const, args: [{ user: 'oss' }] };
      if (await startUnlessIdInUse(client, OSS_WORKFLOWS[kind], options)) log.info({ workflowId }, 'oss.work_started');
    }
  };
  return startLoop({ name: 'oss.daily_work', intervalMs: POLL_MS, clock: systemClock, log, round });
}
