/** Brings the schedules in line with a repository, whose programs are uploaded. It finishes although the command that started it has died. */

import {
  ApplicationFailure,
  CancellationScope,
  deprecatePatch,
  executeChild,
  ParentClosePolicy,
  proxyActivities,
  startChild,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { FUXI_REPAIR } from '../../services/fuxi/backfill-contract.ts';
import { describeApplyPlan, describeApplyResult, describePlanProblem, mistakesIn } from '../../services/fuxi/core/schedule/apply-plan.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import type { ApplyInput, ApplyPlan, ApplyResult, Rename } from '../../services/fuxi/repository-contract.ts';
import { PIPELINE_GATE } from '../../services/fuxi/repository-contract.ts';
import { PLAN_OPTIONS, WAITED_FOR_OPTIONS } from './job-activities.ts';
import { probeSources } from './probe-sources.ts';
import { fetchRepository, sourceWarnings, withSourceLine } from './repository-from-source.ts';
import { withDetails } from './with-details.ts';
import { sourceOfRun } from './with-source.ts';

const planning = proxyActivities<Activities>(PLAN_OPTIONS);
const checking = proxyActivities<Activities>(WAITED_FOR_OPTIONS);
const writing = proxyActivities<Activities>({
  startToCloseTimeout: '30 minutes',
  heartbeatTimeout: '15 seconds',
  retry: { maximumInterval: '10 seconds' },
});

export const fuxiApplyPlan = (request: ApplyInput): Promise<ApplyPlan> =>
  withDetails('Plan of a repository', withSourceLine(describeApplyPlan), async () => makePlan(await fetchRepository(request)));

async function makePlan(request: ApplyInput): Promise<ApplyPlan> {
  deprecatePatch('probes-sources');
  const probes = await checking.planProbes.executeWithOptions({ summary: 'find the sources of the mirrors' }, [request]);
  const outcomes = await probeSources(probes);
  const summary = 'check the jobs, and compare them with their schedules';
  const plan = await checking.planApply.executeWithOptions({ summary }, [request, outcomes]);
  return { ...plan, problems: [...plan.problems, ...sourceWarnings()], ...sourceOfRun() };
}

/** Failures: InvalidJob and PermissionDenied, whose details are the mistakes. */
export async function planWithoutMistakes(request: ApplyInput): Promise<ApplyPlan> {
  const plan = await makePlan(request);
  const mistakes = mistakesIn(plan, request.repository !== undefined);
  if (mistakes.length === 0) return plan;
  const type = mistakes.some(({ cause }) => cause === 'rights') ? 'PermissionDenied' : 'InvalidJob';
  throw ApplicationFailure.nonRetryable(mistakes.map(describePlanProblem).join('\n'), type, mistakes);
}

/** Plans the request and refuses its mistakes, unless the command has done that. */
async function checkRequest(given: ApplyInput): Promise<{ request: ApplyInput; warnings: string[] }> {
  if (given?.packed !== undefined) return { request: given, warnings: [] };
  deprecatePatch('plans-first');
  const plan = await planWithoutMistakes(given);
  const warnings = plan.problems.filter(({ level }) => level !== 'unchecked').map((each) => `warning: ${describePlanProblem(each)}`);
  return { request: { ...given, state: given.state ?? plan.state }, warnings };
}

export function fuxiApply(given: ApplyInput): Promise<ApplyResult> {
  return withDetails('Apply', withSourceLine(describeApplyResult), async () => {
    const { request, warnings } = await checkRequest(await fetchRepository(given));
    const { workflowId, runId } = workflowInfo();
    const childId = (name: string): string => `${workflowId}/${name}-${runId.slice(-6)}`;
    const { jobs, rollouts, renames } = await planning.beginApply.executeWithOptions(
      { summary: 'check the rights, and that the plan is current' },
      [request],
    );
    // A worker that does not start fails the apply before any schedule has changed.
    for (const rollout of rollouts)
      await executeChild('dayuRollout', {
        workflowId: childId(rollout.application),
        args: [{ ...rollout, user: request.user, gate: PIPELINE_GATE }],
        staticSummary: `start the worker of ${rollout.application}`,
      });
    const written = await CancellationScope.nonCancellable(() =>
      writing.writeSchedules.executeWithOptions({ summary: 'save and remove the schedules' }, [request]),
    );
    const notes = [...warnings, ...written];
    if (renames.length > 0)
      await startChild(fuxiRename, {
        workflowId: childId('rename'),
        args: [{ quotaGroup: request.quotaGroup ?? DEFAULT_GROUP, renames }],
        parentClosePolicy: ParentClosePolicy.ABANDON,
        staticSummary: 'give the open runs of renamed jobs to their new names',
      });
    const result = { jobs, notes, ...sourceOfRun() };
    if (!request.repair) return result;
    const repair = await planning.planApplyRepair.executeWithOptions({ summary: 'find the stale periods' }, [request]);
    if (repair.runs.length === 0) return { ...result, notes: [...notes, ...(repair.notes ?? [])] };
    const repairId = childId('repair');
    await startChild(FUXI_REPAIR, {
      workflowId: repairId,
      args: [repair],
      parentClosePolicy: ParentClosePolicy.ABANDON,
      staticSummary: 'rerun the stale periods',
    });
    return { ...result, repairId };
  });
}

/** A run can stay open for hours, which must not hold up the next apply. */
export async function fuxiRename({ renames }: { quotaGroup: string; renames: Rename[] }): Promise<void> {
  await writing.finishRenames.executeWithOptions({ summary: 'wait for the runs that have a former name' }, [renames]);
}
