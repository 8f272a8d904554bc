/** Creates, lists and removes the Temporal Schedules behind `feitian app cron`. Each runs one command of an app. */
import type { Client, ScheduleSpec, ScheduleSummary } from '@temporalio/client';
import { CRON_WORKFLOW_TYPE, type CronDocument } from '../../../services/ace/contract.ts';
import { CronError, parseCron } from '../../../services/base/cron.ts';
import { cronCalendars } from '../../../services/base/cron-calendars.ts';
import { newId } from '../../../services/base/ids.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';

export interface AppSchedule {
  id: string;
  app: string;
  /** The cron expression as the user wrote it. */
  cron: string;
  command: string[];
  next?: string;
  paused?: true;
  /** Id of the job of the last run. */
  last?: string;
  /** Set if the schedule fires at other times than cron would. Only possible for older schedules, whose expression Temporal parsed itself. */
  differs?: true;
}

/** Kept in the memo, because a schedule listing lacks the workflow's arguments. `isRead`: Feitian, not Temporal, parsed the cron expression. */
type Memo = Pick<AppSchedule, 'app' | 'cron' | 'command'> & { isRead?: true };

/** A missed run (for example during downtime) starts at most this late. A later run would surprise users. */
const CATCH_UP = '10 minutes';

/** Converts a cron expression into a Temporal schedule spec. Errors: CronError. */
export function scheduleSpecOf(cron: string): ScheduleSpec {
  // `@every` is Temporal's own extension, so pass it through.
  if (/^@every\s/.test(cron)) return { cronExpressions: [cron] };
  return cronCalendars(parseCron(cron), new Date().getUTCFullYear());
}

/** @returns the schedule's id and its next three run times */
export async function createSchedule(client: Client, cron: string, document: CronDocument): Promise<{ id: string; next: Date[] }> {
  const { application: app, command } = document;
  const scheduleId = newId(`cron-${app}`);
  const memo: Memo & Record<string, unknown> = { app, cron, command, isRead: true };
  const schedule = await client.schedule.create({
    scheduleId,
    spec: scheduleSpecOf(cron),
    action: {
      type: 'startWorkflow',
      workflowType: CRON_WORKFLOW_TYPE,
      workflowId: scheduleId,
      taskQueue: FEITIAN_QUEUE,
      args: [document],
      staticSummary: `run a scheduled command of ${app}`,
    },
    policies: { overlap: 'SKIP', catchupWindow: CATCH_UP },
    memo,
  });
  return { id: scheduleId, next: (await schedule.describe()).info.nextActionTimes.slice(0, 3) };
}

export async function schedulesOf(client: Client, app?: string): Promise<AppSchedule[]> {
  const found: AppSchedule[] = [];
  for await (const summary of client.schedule.list())
    if (summary.action?.workflowType === CRON_WORKFLOW_TYPE) found.push(appSchedule(summary));
  return found.filter((each) => app === undefined || each.app === app);
}

function appSchedule({ scheduleId, memo, info, state }: ScheduleSummary): AppSchedule {
  const [next] = info.nextActionTimes;
  const last = info.recentActions.at(-1)?.action;
  const { isRead, ...fields } = memo as unknown as Memo;
  return {
    id: scheduleId,
    ...fields,
    ...(state.paused ? { paused: true } : next ? { next: next.toISOString() } : {}),
    ...(last ? { last: `${last.workflow.workflowId}-job` } : {}),
    ...(isRead || temporalAgreesWithCron(fields.cron) ? {} : { differs: true }),
  };
}

/** Whether Temporal interprets the expression as cron does, apart from daylight saving changes. */
function temporalAgreesWithCron(cron: string): boolean {
  try {
    return /^@every\s/.test(cron) || !parseCron(cron).isEitherDay;
  } catch (error) {
    if (error instanceof CronError) return false;
    throw error;
  }
}

export async function removeSchedule(client: Client, id: string): Promise<void> {
  try {
    await client.schedule.getHandle(id).delete();
  } catch (error) {
    if ((error as Error).name !== 'ScheduleNotFoundError') throw error;
    throw new Error(`there is no schedule ${id}; see them with: feitian app cron ls`, { cause: error });
  }
}
