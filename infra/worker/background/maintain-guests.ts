import { systemClock } from '../../../services/base/clock.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { createMetrics } from '../../../services/base/metrics.ts';
import { isUpgrading } from '../../../services/dayu/client.ts';
import type { dayuMasterService } from '../../../services/dayu/master-contract.ts';
import { Guests, readMaintenanceFacts } from '../../../services/ecs/client.ts';
import { applicationOf, type Guest, kindOf, type Quotas } from '../../../services/ecs/contract.ts';
import { MAINTENANCE, type Maintenance, maintenanceFor } from '../../../services/ecs/core/maintenance.ts';
import { quotaUsageOf, RESOURCES } from '../../../services/ecs/core/quota.ts';
import { GUEST_RECORD_METRICS } from '../../../services/ecs/metrics.ts';
import { guestWorkflowId, MAINTENANCE_WORKFLOW } from '../../../services/ecs/work-contract.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import { type MaintenanceServices, startUnlessIdInUse } from './maintenance.ts';

const SUMMARIES: Readonly<Record<Maintenance, string>> = {
  failOver: 'fail over from a lost node',
  retryBoot: 'retry the boot after a failover',
  evacuate: 'move off a drained node',
  release: 'free its resources after a shutdown',
  settle: 'clean up after a migration or a failure',
};

const POLL_MS = 2_000;
const IDLE_POLL_MS = 15_000;

/** Reports metrics of ECS guests, and starts the maintenance workflow `ecsCare` for those that need recovery. Every worker runs this loop. */
export function startGuestMaintenance(services: MaintenanceServices & { dayuMaster: ServiceClient<typeof dayuMasterService> }): Loop {
  const { nuwa, dayuMaster, client, log } = services;
  const report = createMetricsReporter();
  /** The maintenance action that each guest needs, by guest id. `dueMs` is when its workflow is started next. */
  let pending = new Map<string, { action: Maintenance; dueMs: number }>();

  /** No boots during an upgrade, which restarts every node, or while the guest is `held`: restored from a backup and not started since. */
  const mayBoot = async (name: string): Promise<boolean> => {
    if (await isUpgrading(nuwa)) return false;
    const service = await dayuMaster.application({ application: applicationOf(name) }).catch(ignoreCodes('UnknownApplication'));
    return !service?.held;
  };

  const start = async ({ name }: Guest, action: Maintenance): Promise<boolean> => {
    if ((action === 'failOver' || action === 'retryBoot') && !(await mayBoot(name))) return false;
    const options = { workflowId: guestWorkflowId(name), staticSummary: `${name}: ${SUMMARIES[action]}` };
    if (!(await startUnlessIdInUse(client, MAINTENANCE_WORKFLOW, { ...options, args: [{ machine: name, user: 'ecs' }] }))) return false;
    log.info({ machine: name, care: action }, 'ecs.care');
    return true;
  };

  const round = async (): Promise<number> => {
    const guests = await new Guests(nuwa).list();
    report(guests, guests.length > 0 ? await new Guests(nuwa).quotas() : {});
    if (guests.length === 0) return IDLE_POLL_MS;
    const factsOf = await readMaintenanceFacts(services);
    const [lastPending, nowMs] = [pending, systemClock.monotonicMs()];
    pending = new Map();
    for (const guest of guests) {
      const action = maintenanceFor(guest, factsOf(guest));
      if (!action) continue;
      const known = lastPending.get(guest.id);
      const need = known?.action === action ? known : { action, dueMs: nowMs + MAINTENANCE[action].afterMs };
      pending.set(guest.id, need);
      if (nowMs >= need.dueMs && (await start(guest, action))) need.dueMs = nowMs + MAINTENANCE[action].againMs;
    }
    return POLL_MS;
  };
  return startLoop({ name: 'ecs.care', intervalMs: POLL_MS, clock: systemClock, log, round });
}

function createMetricsReporter(): (guests: readonly Guest[], quotas: Quotas) => void {
  const { wanted, quotaShare } = createMetrics(GUEST_RECORD_METRICS);
  return (guests, quotas) => {
    wanted.reset();
    quotaShare.reset();
    for (const guest of guests.filter(({ phase }) => phase === undefined))
      wanted.set({ machine: guest.name, kind: kindOf(guest.engine) }, Number(guest.wanted === 'running'));
    for (const [group, quota] of Object.entries(quotas)) {
      const use = quotaUsageOf(group, guests);
      for (const resource of RESOURCES) if (quota[resource]) quotaShare.set({ group, resource }, use[resource] / quota[resource]);
    }
  };
}
