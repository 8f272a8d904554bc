import type { ScheduleFields } from '../../../services/fuxi/core/schedule/run-identity.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import type { shennongService } from '../../../services/shennong/contract.ts';
import { groupsAbove } from '../../../services/shennong/core/job-message.ts';

export interface ScheduleServices {
  schedules: {
    /** Returns a Temporal schedule's fields, or undefined if it does not exist. `timezone` is the job's time zone, if it has one. */
    fieldsOf(scheduleId: string, timezone: string | undefined): Promise<ScheduleFields | undefined>;
    hasStarted(workflowId: string): Promise<boolean>;
  };
  shennong: Pick<ServiceClient<typeof shennongService>, 'teams'>;
}

/** Timeout for listing the teams, because a job must start even while Shennong is down. */
const TEAMS_MS_MAX = 1_000;

export function createScheduleActivities({ schedules, shennong }: ScheduleServices) {
  return {
    /**
     * For a job that a Temporal schedule started: reads the schedule's fields that determine which date the job processes. `isUntold`: no team in
     * Shennong is responsible for the job's quota group, so nobody is notified if it fails.
     */
    async readSchedule(request: {
      scheduleId: string;
      timezone?: string | undefined;
      quotaGroup: string;
    }): Promise<{ fields: ScheduleFields | undefined; isUntold: boolean }> {
      const [fields, answer] = await Promise.all([
        schedules.fieldsOf(request.scheduleId, request.timezone),
        shennong.teams({}, { timeoutMs: TEAMS_MS_MAX }).catch(() => undefined),
      ]);
      return { fields, isUntold: answer?.teams.every(({ group }) => !groupsAbove(request.quotaGroup).includes(group)) ?? false };
    },
    hasStarted: (workflowId: string): Promise<boolean> => schedules.hasStarted(workflowId),
  };
}
