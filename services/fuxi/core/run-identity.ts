/** What the ledger of runs knows a run by: its group, job, parameters and period. It is read from the document, so a run that never began has one too. */
import { dateOf, localMsOf, type Timetable, timetableOf } from '../../base/timetable.ts';
import { type Fields, isDated } from './job-dates.ts';

/** What a Temporal Schedule says about its runs, in the words of a job document. */
export interface ScheduleFields {
  timezone?: string;
  schedule?: { cron: string };
}

/** The key in the memo of a run under which it keeps the `ScheduleFields` that its document lacks. */
export const SCHEDULE_MEMO = 'feitianSchedule';

export interface RunIdentity {
  name: string;
  user: string;
  quotaGroup: string;
  date: string;
  period: string;
  /** A line of a crontab, with its time zone. */
  schedule?: string;
  parameters: Record<string, string>;
  isDated: boolean;
  isStep: boolean;
}

export interface RunStart {
  /** The time of its schedule, or else of its start. */
  plannedMs: number;
  hasParent: boolean;
  memo?: Fields | undefined;
}

/** A document without dates stays as it is, since these fields would make placeholders of its braces. */
export const withScheduleFields = (document: unknown, memo: Fields | undefined): unknown =>
  isDated(document) ? { ...(memo?.[SCHEDULE_MEMO] as ScheduleFields | undefined), ...document } : document;

const textOr = (value: unknown, standard: string): string => (typeof value === 'string' && value !== '' ? value : standard);

/** The document need not be valid. */
export function identityOf(document: unknown, { plannedMs, hasParent, memo }: RunStart): RunIdentity {
  const fields: Fields = { ...(memo?.[SCHEDULE_MEMO] as ScheduleFields | undefined), ...(typeof document === 'object' ? document : {}) };
  const timetable = timetableOf(fields);
  const hasDate = typeof fields.date === 'string' && !Number.isNaN(localMsOf(fields.date));
  const parameters = Object.entries(typeof fields.parameters === 'object' ? (fields.parameters ?? {}) : {});
  return {
    name: textOr(fields.name, 'unnamed'),
    user: textOr(fields.user, 'default'),
    quotaGroup: textOr(fields.quotaGroup, 'default'),
    ...datedBy(timetable, hasDate ? (fields.date as string) : timetable.dateAt(plannedMs)),
    ...(timetable.cron ? { schedule: `TZ=${timetable.timezone} ${(fields.schedule as { cron: string }).cron}` } : {}),
    parameters: Object.fromEntries(parameters.filter(([, value]) => typeof value === 'string')),
    isDated: isDated(document),
    // The jobs of a backfill have dates, and are no steps of it.
    isStep: hasParent && !isDated(document),
  };
}

export const datedBy = (timetable: Timetable, date: string): Pick<RunIdentity, 'date' | 'period'> => ({
  date: dateOf(localMsOf(date)),
  period: timetable.periodOf(date),
});
