/** Commands of apps that run at certain times, as Temporal Schedules. */
import type { Client, ScheduleSpec, ScheduleSummary } from '@temporalio/client';
import { CRON_WORKFLOW_TYPE, type CronDocument } from '../../../services/ace/contract.ts';
import { CronError, parseCron } from '../../../services/base/cron.ts';
import { cronCalendars } from '../../../services/base/cron-calendars.ts';
import { newId } from '../../../services/base/ids.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';

export interface AppSchedule {
  id: string;
  app: string;
  /** When it runs, as it was written. */
  cron: string;
  command: string[];
  next?: string;
  paused?: true;
  /** The job of the last run. */
  last?: string;
  /** It was made when Temporal itself read the times, and runs at others than cron would. */
  differs?: true;
}

/** What `list` gets back, because it does not have the arguments of the workflow. `isRead`: Temporal got calendars, and not the text. */
type Memo = Pick<AppSchedule, 'app' | 'cron' | 'command'> & { isRead?: true };

/** A run that was missed, such as while the cluster was down, starts at most this late. After that, few expect it. */
const CATCH_UP = '10 minutes';

/** Errors: CronError. */
export function timesOf(cron: string): ScheduleSpec {
  // Cron has no such form, but Temporal does.
  if (/^@every\s/.test(cron)) return { cronExpressions: [cron] };
  return cronCalendars(parseCron(cron), new Date().getUTCFullYear());
}

/** `next`: its next three runs. */
export async function createSchedule(client: Client, cron: string, document: CronDocument): Promise<{ id: string; next: Date[] }> {
  const { application: app, command } = document;
  const scheduleId = newId(`cron-${app}`);
  const memo: Memo & Record<string, unknown> = { app, cron, command, isRead: true };
  const schedule = await client.schedule.create({
    scheduleId,
    spec: timesOf(cron),
    action: { type: 'startWorkflow', workflowType: CRON_WORKFLOW_TYPE, workflowId: scheduleId, taskQueue: FEITIAN_QUEUE, args: [document] },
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
  const { isRead, ...own } = memo as unknown as Memo;
  return {
    id: scheduleId,
    ...own,
    ...(state.paused ? { paused: true } : next ? { next: next.toISOString() } : {}),
    ...(last ? { last: `${last.workflow.workflowId}-job` } : {}),
    ...(isRead || isReadAlike(own.cron) ? {} : { differs: true }),
  };
}

/** Whether Temporal reads the times like cron, but for the nights in which clocks change. */
function isReadAlike(cron: string): boolean {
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
