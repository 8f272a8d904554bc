/**
 * Gives Shennong the record of a job, apart from the job itself. A job with `due` starts one that waits until then, and is cancelled if the job ends before. A job
 * that ends while Shennong is down leaves one that goes on trying.
 */
import { CancellationScope, isCancellation, proxyActivities, sleep } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { JobRecord } from '../../services/shennong/jobs-contract.ts';

const { recordJob } = proxyActivities<Activities>({
  startToCloseTimeout: '20 seconds',
  scheduleToCloseTimeout: '7 days',
  // Each job that ends during an outage leaves one of these, so they must not ask often.
  retry: { initialInterval: '1 second', backoffCoefficient: 1.5, maximumInterval: '10 minutes' },
});

export async function fuxiReport(record: JobRecord): Promise<void> {
  try {
    if (record.atMs > Date.now()) await sleep(record.atMs - Date.now(), { summary: 'until the job is due' });
  } catch (error) {
    if (isCancellation(error)) return;
    throw error;
  }
  // A job that ends now was late all the same.
  await CancellationScope.nonCancellable(() => recordJob.executeWithOptions({ summary: `${record.name} is ${record.outcome}` }, [record]));
}
