import { defineQuery, proxyActivities, setHandler } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { describePurge } from '../../services/odps/core/describe-purge.ts';
import { PURGE_STEPS, type PurgeRequest, type PurgeResult, type PurgeStep } from '../../services/odps/purge-contract.ts';
import { withDetails } from '../fuxi/with-details.ts';

const { planPurge, purgeStep } = proxyActivities<Activities>({
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '30 seconds',
  retry: { maximumInterval: '30 seconds', maximumAttempts: 10 },
});

/** Removes for good what is no longer in a table. After a failure, another purge does the rest. */
export function odpsPurge(request: PurgeRequest): Promise<PurgeResult> {
  let summary = 'find what is kept of the table';
  setHandler(defineQuery<{ step: string }>('progress'), () => ({ step: summary }));
  return withDetails('Purge of a table', describePurge, async () => {
    const plan = await planPurge.executeWithOptions({ summary }, [request]);
    for (const step of request.preview ? [] : (Object.keys(PURGE_STEPS) as PurgeStep[])) {
      summary = PURGE_STEPS[step];
      await purgeStep.executeWithOptions({ summary }, [step, plan]);
    }
    return { ...plan, isPreview: request.preview === true };
  });
}
