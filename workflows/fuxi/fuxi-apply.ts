/** Brings the schedules in line with a repository, whose programs are uploaded. It finishes although the command that started it has died. */

import {
  CancellationScope,
  executeChild,
  ParentClosePolicy,
  patched,
  proxyActivities,
  startChild,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { FUXI_REPAIR } from '../../services/fuxi/backfill-contract.ts';
import type { ApplyPlan, ApplyRequest, ApplyResult, JobChange, Rename } from '../../services/fuxi/repository-contract.ts';
import { PIPELINE_GATE } from '../../services/fuxi/repository-contract.ts';
import { PLAN_OPTIONS } from './job-run.ts';
import { probeSources } from './probe-sources.ts';
import { withDetails } from './with-details.ts';

const planning = proxyActivities<Activities>(PLAN_OPTIONS);
/** Somebody waits for a plan, and would rather see an error that has lasted for half a minute. */
const checking = proxyActivities<Activities>({ ...PLAN_OPTIONS, retry: { ...PLAN_OPTIONS.retry, maximumAttempts: 12 } });
const writing = proxyActivities<Activities>({
  startToCloseTimeout: '30 minutes',
  heartbeatTimeout: '15 seconds',
  retry: { maximumInterval: '10 seconds' },
});

const describeChanges = ({ jobs }: { jobs: JobChange[] }): string =>
  jobs.flatMap(({ job, kind }) => (kind === 'unchanged' ? [] : `${job}: ${kind}`)).join('\n') || 'no changes';

export const fuxiApplyPlan = (request: ApplyRequest): Promise<ApplyPlan> =>
  withDetails('Plan of a repository', describeChanges, async () => {
    const probes = patched('probes-sources')
      ? await checking.planProbes.executeWithOptions({ summary: 'find the sources of the mirrors' }, [request])
      : [];
    const outcomes = await probeSources(probes);
    return checking.planApply.executeWithOptions({ summary: 'check the jobs, and compare them with their schedules' }, [request, outcomes]);
  });

export function fuxiApply(request: ApplyRequest): Promise<ApplyResult> {
  return withDetails('Apply', describeChanges, async () => {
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
    const notes = await CancellationScope.nonCancellable(() =>
      writing.writeSchedules.executeWithOptions({ summary: 'save and remove the schedules' }, [request]),
    );
    if (renames.length > 0)
      await startChild(fuxiRename, {
        workflowId: childId('rename'),
        args: [{ quotaGroup: request.quotaGroup, renames }],
        parentClosePolicy: ParentClosePolicy.ABANDON,
        staticSummary: 'give the open runs of renamed jobs to their new names',
      });
    if (!request.repair) return { jobs, notes };
    const repair = await planning.planApplyRepair.executeWithOptions({ summary: 'find the stale periods' }, [request]);
    if (repair.runs.length === 0) return { jobs, notes: [...notes, ...(repair.notes ?? [])] };
    const repairId = childId('repair');
    await startChild(FUXI_REPAIR, {
      workflowId: repairId,
      args: [repair],
      parentClosePolicy: ParentClosePolicy.ABANDON,
      staticSummary: 'rerun the stale periods',
    });
    return { jobs, notes, repairId };
  });
}

/** A run can stay open for hours, which must not hold up the next apply. */
export async function fuxiRename({ renames }: { quotaGroup: string; renames: Rename[] }): Promise<void> {
  await writing.finishRenames.executeWithOptions({ summary: 'wait for the runs that have a former name' }, [renames]);
}
