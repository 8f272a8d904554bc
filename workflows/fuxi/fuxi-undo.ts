import { CancellationScope, ParentClosePolicy, proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { describeUndo } from '../../services/fuxi/core/diff/describe-diff.ts';
import type { UndoRequest, UndoResult } from '../../services/fuxi/trials-contract.ts';
import { rootFailureOf } from '../root-cause.ts';
import { JOB_ACTIVITY_OPTIONS, PLAN_OPTIONS } from './job-activities.ts';
import { startReport } from './job-times.ts';
import { withDetails } from './with-details.ts';

const { planUndo } = proxyActivities<Activities>(PLAN_OPTIONS);
const { commitUndo } = proxyActivities<Activities>(JOB_ACTIVITY_OPTIONS);

/** Reverses all that a run of a job has published, in one transaction. */
export function fuxiUndo(request: UndoRequest): Promise<UndoResult> {
  return withDetails('Undo of a job', describeUndo, async () => {
    const { runIds, result, records } = await planUndo.executeWithOptions({ summary: 'find what the job has published' }, [request]);
    const { runId, isPreview } = result;
    await CancellationScope.nonCancellable(async () => {
      const summary = isPreview ? 'try the undo, and roll it back' : 'restore what the job has replaced';
      await commitUndo.executeWithOptions({ summary }, [{ runId, runIds, isPreview }]).catch((error) => {
        throw rootFailureOf(error, { prefix: `${result.job} can't be undone: ` });
      });
      for (const record of isPreview ? [] : records) await startReport(record, ParentClosePolicy.ABANDON, record.runId);
    });
    return result;
  });
}
