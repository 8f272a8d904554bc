import { executeChild, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { describeDiff } from '../../services/fuxi/core/diff/describe-diff.ts';
import { rowChanges } from '../../services/fuxi/core/diff/diff-query.ts';
import { diffJobId, type RunRequest, type TrialDiff } from '../../services/fuxi/trials-contract.ts';
import { fuxiJob } from './fuxi-job.ts';
import { PLAN_OPTIONS } from './job-activities.ts';
import { withDetails } from './with-details.ts';

const { planDiff } = proxyActivities<Activities>(PLAN_OPTIONS);

/** Compares the outputs of a trial with those that it would replace. */
export function fuxiDiff(request: RunRequest): Promise<TrialDiff> {
  const describe = request?.preview ? () => 'no input or target in the cluster has changed since the trial' : describeDiff;
  return withDetails('Diff of a trial', describe, async () => {
    const jobId = diffJobId(workflowInfo().workflowId);
    const { job, outputs, notes } = await planDiff.executeWithOptions({ summary: 'compare the columns and files' }, [{ request, jobId }]);
    const { values = {} } = job ? await executeChild(fuxiJob, { workflowId: jobId, args: [job], staticSummary: 'compare the rows' }) : {};
    return {
      outputs: outputs.map((output, i) => (output.rows ? { ...output, rows: rowChanges(values[`rows${i}`] ?? []) } : output)),
      notes,
    };
  });
}
