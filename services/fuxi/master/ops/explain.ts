import type { Resources } from '../../contract.ts';
import { explainJob, forecast } from '../../core/pool/explain.ts';
import type { Explanation, Forecast } from '../../groups-contract.ts';
import { exchangeSchema } from '../../master-contract.ts';
import type { FuxiMaster } from '../master.ts';

/** FuxiMaster's method `explain`: which containers the TaskMasters of a job hold, and why they wait. */
export function createExplain(master: FuxiMaster) {
  return async ({ workflowId }: { workflowId: string }): Promise<{ requests: Explanation[] }> => ({
    requests: explainJob(master.pool, workflowId),
  });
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
