/**
 * A backfill runs one job for many dates, a few at a time. A planner orders the runs, and adds those that keep shared outputs current. A failed job
 * stops only the runs that read its output, but fails the backfill at its end.
 */

import { deprecatePatch, makeContinueAsNewFunc, proxyActivities, setCurrentDetails, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { quantity } from '../../services/base/units.ts';
import {
  type Backfill,
  type BackfillPlan,
  type BackfillProgress,
  backfillSchema,
  FUXI_REPAIR,
  repairOf,
} from '../../services/fuxi/backfill-contract.ts';
import { localTime } from '../../services/fuxi/core/schedule/job-dates.ts';
import { choiceProblems } from '../../services/fuxi/core/schedule/repair-checks.ts';
import { backfillProblems } from '../../services/fuxi/core/schedule/start-checks.ts';
import { invalidDocument } from '../invalid-document.ts';
import { rootFailureOf } from '../root-cause.ts';
import { BackfillRun } from './backfill-run.ts';
import type { fuxiRepair } from './fuxi-repair.ts';
import { JOB_ACTIVITY_OPTIONS } from './job-activities.ts';

const { planBackfill } = proxyActivities<Activities>({
  ...JOB_ACTIVITY_OPTIONS,
  startToCloseTimeout: '1 hour',
  scheduleToCloseTimeout: '2 hours',
});

export async function fuxiBackfill(document: unknown): Promise<BackfillProgress> {
  const request = parseBackfill(document);
  const backfill = new BackfillRun(request.dates?.length ?? 0);
  deprecatePatch('backfill-is-planned');
  backfill.showPlanning();
  const planned = await plan(request);
  backfill.progress.warnings = planned.warnings;
  const repair = repairOf(request, planned, workflowInfo().memo);
  if (request.dates || repair.runs.length === 0) return backfill.runAll(repair);
  // Jobs with `after` learn from a workflow's input which runs are queued.
  return makeContinueAsNewFunc<typeof fuxiRepair>({ workflowType: FUXI_REPAIR })(repair);
}

export async function fuxiBackfillPlan(document: unknown): Promise<BackfillPlan> {
  const planned = await plan(parseBackfill(document));
  const lines = [...planned.runs.map(({ job, period, why }) => `${job} ${period}: ${why}`), ...planned.notes];
  setCurrentDetails(withCodeBlocks(`**Plan of a backfill**: ${quantity(planned.runs.length, 'run')}`, lines.slice(0, 100).join('\n')));
  return planned;
}

function parseBackfill(document: unknown): Backfill {
  const { data, error } = backfillSchema.safeParse(document);
  const wrongFields = data ? choiceProblems(data) : schemaProblems(error);
  if (!data || wrongFields.length > 0) throw invalidDocument('InvalidBackfill', wrongFields);
  const problems = backfillProblems(data.job, data.dates ?? [localTime(data.job.timezone, Date.now())], Date.now());
  if (problems.length > 0) throw invalidDocument('InvalidBackfill', problems);
  return data;
}

const plan = (request: Backfill): Promise<BackfillPlan> =>
  planBackfill
    .executeWithOptions({ summary: `plan the runs of ${request.job.name}` }, [request])
    .catch((error) => Promise.reject(rootFailureOf(error)));
