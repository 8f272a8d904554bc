/**
 * A plan can't see the steps of a pipeline's version that has never run. So each job of such a run asks before it publishes, and its period is
 * assessed again with the steps that have begun by then.
 */

import type { CheckedStep } from '../../../services/fuxi/backfill-contract.ts';
import { periodsIn } from '../../../services/repair/core/job-history.ts';
import { hasData } from '../../../services/repair/core/periods.ts';
import { joinSteps } from '../../../services/repair/core/pipeline-steps.ts';
import { forceAdvice } from '../../../services/repair/core/plan-repair.ts';
import { readHistory } from './read-history.ts';
import { readPeriods } from './read-periods.ts';
import { readRecords } from './read-records.ts';
import type { PlannerSources } from './sources.ts';

/** Says why a repair would have spared the period of this job of steps, if so. */
export async function findStepRisk(sources: PlannerSources, { inherited, date, pipelineRunId }: CheckedStep): Promise<string | undefined> {
  // The begun steps are assessed, so it doesn't matter which workflow has started them.
  const document = { ...inherited, pipeline: { workflow: 'unknown', taskQueue: 'unknown' }, tasks: {} };
  const history = await readHistory(sources, document.name, { document });
  history.runs = history.runs.filter(({ outcome }) => outcome !== 'running' && outcome !== 'queued');
  const [period] = periodsIn(history, { from: date, to: date });
  if (!period) return undefined;
  const records = await readRecords(sources, history);
  // What the earlier steps of a period's first run have published is no history.
  if (!hasData(period) && !period.run) records.byPeriod.delete(period.period);
  const recorded =
    pipelineRunId && (await sources.lineage.stepsOfRun({ runId: pipelineRunId, quotaGroup: history.quotaGroup, withPlans: true }));
  const begun = { date, steps: recorded ? joinSteps(recorded.jobs) : undefined };
  const [assessed] = await readPeriods(sources, history, [period], { records, begun, isChosen: () => true, scheduled: () => undefined });
  const { node } = assessed!;
  return node.risk && `the repair spares ${node.job} ${node.period}: ${node.risk}; ${forceAdvice(node)}`;
}
