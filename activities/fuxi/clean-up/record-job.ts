import type { JobRecord } from '../../../services/shennong/jobs-contract.ts';
import type { FuxiServices } from '../services.ts';

/** Sends the record of a job to Shennong, which notifies the job's team if the job has failed or is late. Idempotent. */
export function createRecordJob({ shennong }: Pick<FuxiServices, 'shennong'>) {
  return async function recordJob(record: JobRecord): Promise<void> {
    await shennong.recordJob(record);
  };
}
