import { type Client, ScheduleNotFoundError, type ScheduleOptions } from '@temporalio/client';
import { BACKUP_SCHEDULE_ID, BACKUP_WORKFLOW, type BackupDocument } from '../../../services/backup/contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { isPausedByRestore } from '../../temporal/paused-work.ts';

/**
 * Creates or changes the Temporal Schedule for backups, and resumes it if a restore has paused it. A new schedule starts a backup at once. @returns
 * the time of the next backup
 */
export async function scheduleBackups(client: Client, document: BackupDocument, everyMs: number): Promise<Date | undefined> {
  const options: ScheduleOptions = {
    scheduleId: BACKUP_SCHEDULE_ID,
    spec: { intervals: [{ every: everyMs }] },
    action: {
      type: 'startWorkflow',
      workflowType: BACKUP_WORKFLOW,
      workflowId: BACKUP_SCHEDULE_ID,
      taskQueue: FEITIAN_QUEUE,
      args: [document],
      staticSummary: `backup to ${document.to}`,
    },
    // If the cluster was down when a backup was due, make it when the cluster is back.
    policies: { overlap: 'SKIP', catchupWindow: everyMs },
  };
  const handle = client.schedule.getHandle(BACKUP_SCHEDULE_ID);
  try {
    await handle.update(({ state }) => ({ ...options, state: isPausedByRestore(state) ? { paused: false } : state }) as never);
  } catch (error) {
    if (!(error instanceof ScheduleNotFoundError)) throw error;
    await client.schedule.create({ ...options, state: { triggerImmediately: true } });
  }
  return (await handle.describe()).info.nextActionTimes[0];
}

/** @returns false if there was no schedule */
export async function unscheduleBackups(client: Client): Promise<boolean> {
  try {
    await client.schedule.getHandle(BACKUP_SCHEDULE_ID).delete();
    return true;
  } catch (error) {
    if (error instanceof ScheduleNotFoundError) return false;
    throw error;
  }
}
