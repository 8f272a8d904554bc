import { type Caller, callerMay } from '../../../kuafu/guard-contract.ts';
import { assertMay } from '../../../kuafu/server.ts';
import type { Resources } from '../../contract.ts';
import { explainJob, forecast } from '../../core/pool/explain.ts';
import type { Explanation, Forecast, HeldSlots } from '../../groups-contract.ts';
import { exchangeSchema, quotaResource } from '../../master-contract.ts';
import type { FuxiMaster } from '../master.ts';

/** FuxiMaster's method `explain`: which containers the TaskMasters of a job hold, and why they wait. */
export function createExplain({ pool }: FuxiMaster, cluster: string) {
  return async ({ workflowId }: { workflowId: string }, caller: Caller): Promise<{ requests: Explanation[] }> => {
    const requests = explainJob(pool, workflowId);
    if (callerMay(caller, 'read', `fuxi://${cluster}/`)) return { requests };
    const ids = new Set(requests.map(({ taskWorkflowId }) => taskWorkflowId));
    for (const { taskWorkflowId, quotaGroup } of pool.requesters.values())
      if (ids.has(taskWorkflowId)) assertMay(caller, 'read', quotaResource(quotaGroup, cluster));
    // A member sees no other jobs, except those of their own teams that hold slots.
    const mayRead = ({ quotaGroup }: HeldSlots): boolean => callerMay(caller, 'read', quotaResource(quotaGroup, cluster));
    return {
      requests: requests.map(({ holders: _, before: __, slotHolders, ...own }) => ({
        ...own,
        ...(slotHolders && { slotHolders: slotHolders.filter(mayRead) }),
      })),
    };
  };
}

interface ForecastRequest {
  user: string;
  quotaGroup: string;
  priority: number;
  tasks: { name: string; want: number; resources: Resources; labels: Record<string, string>; gang: boolean }[];
}

/** FuxiMaster's method `forecast`: predicts how many containers some tasks would get if they were submitted now. Changes nothing. */
export function createForecast(master: FuxiMaster) {
  return async ({ tasks, ...job }: ForecastRequest): Promise<{ tasks: Forecast[] }> => {
    const exchanges = tasks.map(({ name, ...request }) =>
      exchangeSchema.parse({
        ...job,
        ...request,
        ...{ taskWorkflowId: ' forecast', taskRunId: '', task: name, sequence: 1, grantSeen: 0, jobStartedAtMs: master.nowMs },
        ...{ holding: [], avoid: [], prefer: {} },
      }),
    );
    return { tasks: forecast(master.pool, exchanges, master.nowMs) };
  };
}
