/**
 * A plan can't see the steps of a pipeline's version that has never run. So each job of such a run asks before it publishes, and its period is
 * assessed again with the steps that have begun by then.
 */

import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { workflowInputOf } from '../temporal/running-workflows.ts';
import { readRecords } from './check-periods.ts';
import { periodsIn, readHistory } from './job-history.ts';
import { hasData } from './periods.ts';
import { type Execution, readBegunSteps } from './pipeline-steps.ts';
import { forceAdvice } from './plan-repair.ts';
import type { PlannerSources } from './planner-sources.ts';
import { readPeriods } from './read-periods.ts';

/** Says why a repair would have spared the period of this job of steps, if so. */
export async function findStepRisk(sources: PlannerSources, step: Execution): Promise<string | undefined> {
  const parentOf = async ({ workflowId, runId }: Execution): Promise<Execution> =>
    (await sources.client.workflow.getHandle(workflowId, runId).describe()).parentExecution as Execution;
  const pipeline = await parentOf(step);
  const { date, ...document } = (await workflowInputOf(sources.client, await parentOf(pipeline))) as JsonObject & { date: string };

  const history = await readHistory(sources, document.name as string, { document });
  history.runs = history.runs.filter(({ outcome }) => outcome !== 'running' && outcome !== 'queued');
  const [period] = periodsIn(history, { from: date, to: date });
  if (!period) return undefined;
  const records = await readRecords(sources, history);
  // What the earlier steps of a period's first run have published is no history.
  if (!hasData(period) && !period.run) records.byPeriod.delete(period.period);
  const begun = { date, steps: await readBegunSteps(sources.client, pipeline) };
  const [assessed] = await readPeriods(sources, history, [period], { records, begun, isChosen: () => true, scheduled: () => undefined });
  const { node } = assessed!;
  return node.risk && `the repair spares ${node.job} ${node.period}: ${node.risk}; ${forceAdvice(node)}`;
}
