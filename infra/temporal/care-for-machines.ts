import { WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { systemClock } from '../../services/base/clock.ts';
import { unless } from '../../services/base/errors.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { createMetrics } from '../../services/base/metrics.ts';
import { isUpgrading } from '../../services/dayu/client.ts';
import type { dayuMasterService } from '../../services/dayu/contract.ts';
import { careFacts, Machines } from '../../services/ecs/client.ts';
import { applicationOf, kindOf, type Machine, type Quotas } from '../../services/ecs/contract.ts';
import { CARES, type Care, careOf } from '../../services/ecs/core/care.ts';
import { RESOURCES, useOf } from '../../services/ecs/core/quota.ts';
import { MACHINE_RECORD_METRICS } from '../../services/ecs/metrics.ts';
import { CARE_WORKFLOW, machineWorkflowId } from '../../services/ecs/work-contract.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { Care as Services } from './care-for-databases.ts';

const LOOK_EVERY_MS = 2_000;
const WITHOUT_MACHINES_MS = 15_000;

/** Reports metrics of ECS guests, and starts the workflow `ecsCare` for guests that need recovery. Every worker runs this loop. */
export function startCaringForMachines(services: Omit<Services, 'pangu'> & { dayuMaster: ServiceClient<typeof dayuMasterService> }): Loop {
  const { nuwa, dayuMaster, client, log } = services;
  const report = createReport();
  /** Pending action of each guest, by guest id. `dueMs` is when its workflow is started next. */
  let needs = new Map<string, { care: Care; dueMs: number }>();

  /** No boots during an upgrade, which restarts every node, or while the guests of a restored cluster wait for its operator. */
  const mayBoot = async (name: string): Promise<boolean> => {
    if (await isUpgrading(nuwa)) return false;
    const service = await dayuMaster.application({ application: applicationOf(name) }).catch(unless('UnknownApplication'));
    return !service?.held;
  };

  const start = async ({ name }: Machine, care: Care): Promise<boolean> => {
    if ((care === 'failOver' || care === 'retryBoot') && !(await mayBoot(name))) return false;
    const options = { taskQueue: FEITIAN_QUEUE, workflowId: machineWorkflowId(name), staticSummary: `${care} ${name}` };
    try {
      await client.workflow.start(CARE_WORKFLOW, { ...options, args: [{ machine: name, user: 'ecs' }] });
    } catch (error) {
      if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
      throw error;
    }
    log.info({ machine: name, care }, 'ecs.care');
    return true;
  };

  const round = async (): Promise<number> => {
    const machines = await new Machines(nuwa).list();
    report(machines, machines.length > 0 ? await new Machines(nuwa).quotas() : {});
    if (machines.length === 0) return WITHOUT_MACHINES_MS;
    const factsOf = await careFacts(services);
    const [before, nowMs] = [needs, systemClock.monotonicMs()];
    needs = new Map();
    for (const machine of machines) {
      const care = careOf(machine, factsOf(machine));
      if (!care) continue;
      const known = before.get(machine.id);
      const need = known?.care === care ? known : { care, dueMs: nowMs + CARES[care].afterMs };
      needs.set(machine.id, need);
      if (nowMs >= need.dueMs && (await start(machine, care))) need.dueMs = nowMs + CARES[care].againMs;
    }
    return LOOK_EVERY_MS;
  };
  return startLoop({ name: 'ecs.care', intervalMs: LOOK_EVERY_MS, clock: systemClock, log, round });
}

function createReport(): (machines: readonly Machine[], quotas: Quotas) => void {
  const { wanted, quotaShare } = createMetrics(MACHINE_RECORD_METRICS);
  return (machines, quotas) => {
    wanted.reset();
    quotaShare.reset();
    for (const machine of machines.filter(({ phase }) => phase === undefined))
      wanted.set({ machine: machine.name, kind: kindOf(machine.engine) }, Number(machine.wanted === 'running'));
    for (const [group, quota] of Object.entries(quotas)) {
      const use = useOf(group, machines);
      for (const resource of RESOURCES) if (quota[resource]) quotaShare.set({ group, resource }, use[resource] / quota[resource]);
    }
  };
}
