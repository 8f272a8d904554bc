/** The workflow `fuxiStates` gives a Temporal client the answers of `feitian lineage` and `job days`, and Shennong's statuses, with its caller's rights. */
import { z } from 'zod';
import { type Lineage, outputSchema, type CheckedRecord as RecordFields } from '../lineage/contract.ts';
import { type Statuses, statusesRequestSchema, type TableStatus } from '../shennong/status-contract.ts';
import { periodsRequestSchema } from './contract.ts';
import type { Period } from './core/periods.ts';

export const FUXI_STATES = 'fuxiStates';

const questionsSchema = z.strictObject({
  /** What a file, directory, table or partition was made from, what was made of it, and whether it is stale. */
  lineage: z.strictObject(outputSchema.shape).optional(),
  /** The state of each period of a job. */
  days: z.strictObject(periodsRequestSchema.omit({ team: true, withRecords: true }).shape).optional(),
  /** Whether the scheduled jobs and their tables are on time, and why not. */
  statuses: z.strictObject(statusesRequestSchema.shape).optional(),
});
const QUESTIONS = questionsSchema.keyof().options;

export const statesRequestSchema = questionsSchema
  .extend({
    /** The caller needs a right on it. The gate fills in a member's team. */
    quotaGroup: z.string().optional(),
    /** Only this user and the administrator may see the workflow. The gate fills it in. */
    user: z.string().optional(),
  })
  .refine((request) => QUESTIONS.some((name) => request[name] !== undefined), `needs one of the fields ${QUESTIONS.join(', ')}`);
export type StatesRequest = z.output<typeof statesRequestSchema>;

export interface JobDays {
  job: string;
  quotaGroup: string;
  parameters: Record<string, string>;
  isScheduled: boolean;
  /** `id` is the workflow id of the run that determines the period's state. */
  periods: (Omit<Period, 'run' | 'staleTasks'> & { id?: string })[];
  /** The first period that this answer leaves out. Ask again with it as `startAt`. */
  next?: string | undefined;
}

/** These are interfaces so that the types of `feitian/client` have their names, and list each field once. */
interface CheckedRecord extends RecordFields {}
interface RecordWithInputs extends CheckedRecord, Omit<Lineage['records'][number], keyof CheckedRecord> {}

export interface LineageAnswer extends Lineage {
  /** The outputs at, above or below the target. */
  records: RecordWithInputs[];
  /** The outputs that those were made from, directly or not. */
  upstream: RecordWithInputs[];
  /** The outputs that were made directly from the target. */
  downstream: CheckedRecord[];
  /** Why the schedules could not be read. The states are then about data alone. */
  scheduleProblem?: string | undefined;
  /** For a table that a job has published. */
  status?: TableStatus | undefined;
}

/** Has a field for each question. */
export interface StatesAnswer {
  lineage?: LineageAnswer;
  days?: JobDays;
  statuses?: Statuses;
}
