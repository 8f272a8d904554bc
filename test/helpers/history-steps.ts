import type { WorkflowHandle } from '@temporalio/client';
import { unversionedName } from '../../services/fuxi/activities-contract.ts';

/** The names of a run's activities, local or not. A slow local activity is repeated as a normal one, and counts once. */
export async function stepsOf(job: WorkflowHandle): Promise<string[]> {
  return (await job.fetchHistory()).events!.flatMap(
    ({ activityTaskScheduledEventAttributes: activity, markerRecordedEventAttributes: marker }) => {
      const local = !marker?.failure && marker?.details?.data?.payloads?.[0]?.data;
      return (
        (activity && unversionedName(activity.activityType!.name!)) ?? (local ? JSON.parse(String(Buffer.from(local))).activity_type : [])
      );
    },
  );
}
