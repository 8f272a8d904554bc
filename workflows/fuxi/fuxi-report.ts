/**
 * Delivers the record of a job's outcome to Shennong, independently of the job. A job with a deadline (`due`) starts this workflow to be reported as
 * late, and cancels it on ending in time. A job that ends while Shennong is down starts it to keep retrying the delivery.
 */
import { CancellationScope, isCancellation, proxyActivities, sleep } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { JobRecord } from '../../services/shennong/jobs-contract.ts';

const { recordJob } = proxyActivities<Activities>({
  startToCloseTimeout: '20 seconds',
  scheduleToCloseTimeout: '7 days',
  // Every job that ends during an outage leaves such a workflow, so retries must be infrequent.
  retry: { initialInterval: '1 second', backoffCoefficient: 1.5, maximumInterval: '10 minutes' },
});

export async function fuxiReport(record: JobRecord): Promise<void> {
  try {
    if (record.atMs > Date.now()) await sleep(record.atMs - Date.now(), { summary: 'until the job is due' });
  } catch (error) {
    if (isCancellation(error)) return;
    throw error;
  }
  // Not cancellable: a job that ends after its deadline was still late.
  await CancellationScope.nonCancellable(() => recordJob.executeWithOptions({ summary: `${record.name} is ${record.outcome}` }, [record]));
}
