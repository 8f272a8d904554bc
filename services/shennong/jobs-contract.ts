/** Shennong's records of jobs: what they have used, how they ended, and who is told if one fails or is late. */
import { z } from 'zod';
import { idempotentMethod } from '../kuafu/contract.ts';
import { wholeOf } from '../kuafu/resource-contract.ts';

/** `late` is no end: the job has another record when it ends. */
export const JOB_OUTCOMES = ['done', 'failed', 'cancelled', 'late'] as const;

const usageSchema = z.object({ cpuSeconds: z.number(), memoryGiBSeconds: z.number(), bytesRead: z.number(), bytesStored: z.number() });

const parametersSchema = z.record(z.string(), z.string()).default({});

export const jobRecordSchema = z.object({
  workflowId: z.string(),
  runId: z.string(),
  name: z.string(),
  user: z.string(),
  quotaGroup: z.string(),
  /** The local time for which it ran. Of a job without dates or a schedule: its start in UTC. */
  date: z.string(),
  /** The beginning of all dates that it stands for. Absent in the records of older versions. */
  period: z.string().optional(),
  /** A line of a crontab, with its time zone. */
  schedule: z.string().optional(),
  parameters: parametersSchema,
  isDated: z.boolean(),
  outcome: z.enum(JOB_OUTCOMES),
  /** When it ended, or was due. */
  atMs: z.number(),
  /** Why it failed. */
  reason: z.string().default(''),
  /** It is a step of other work, such as the stages of a query. That work tells of its failure. */
  isStep: z.boolean(),
  usage: usageSchema.optional(),
});
export type JobRecord = z.output<typeof jobRecordSchema>;

/** A run in the ledger. `queued`: an open backfill has its date, or it waits in a schedule. `atMs` is its end, or else its start or that of its backfill. */
export interface LedgerRun
  extends Pick<JobRecord, 'workflowId' | 'runId' | 'quotaGroup' | 'date' | 'period' | 'schedule' | 'parameters' | 'isDated' | 'atMs'> {
  outcome: 'done' | 'failed' | 'cancelled' | 'running' | 'queued';
}

/** What Shennong asks the workflow engine about jobs. `infra` implements it. */
export interface JobRunsPort {
  /** The runs of a job that have not ended, or whose record is still on its way. */
  unrecordedRuns(name: string): Promise<LedgerRun[]>;
  /** The runs that have ended since then in a way that leaves them no time for a record. */
  abruptEnds(sinceMs: number): AsyncIterable<{ runId: string; read(): Promise<JobRecord> }>;
  /** The schedule that `feitian job` has made for a name, with the runs that wait in it. */
  scheduleOf(name: string): Promise<(Pick<JobRecord, 'quotaGroup' | 'schedule' | 'parameters'> & { queued: LedgerRun[] }) | undefined>;
}

export const earlierJobSchema = z.object({
  name: z.string(),
  /** The beginning of a date. */
  date: z.string(),
  parameters: parametersSchema,
  /** The quota group of that job, if the document names one. */
  group: z.string().optional(),
  /** That of the job that asks. Older workers send neither, and mean any group. */
  ownGroup: z.string().optional(),
});

/** The only port on which mail has TLS from the start. Alertmanager allows no other. */
export const SMTPS_PORT = 465;

/** Who is told of the jobs of a quota group. */
export const teamSchema = z.object({
  /** Each is a web address, `slack:<webhook address>` or `mailto:<address>`. */
  to: z.array(z.string()).max(50),
  smtp: z
    .object({ host: z.string(), user: z.string().optional(), password: z.string().optional(), from: z.string().optional() })
    .optional(),
  /** The workflows of the cluster in Temporal's Web UI. */
  workflowsUrl: z.string().optional(),
});
export type Team = z.output<typeof teamSchema>;

export const USAGE_KEYS = ['day', 'user', 'group', 'job'] as const;
export type UsageKey = (typeof USAGE_KEYS)[number];
const usageRowSchema = usageSchema.extend({
  ...z.object({ day: z.string(), user: z.string(), group: z.string(), job: z.string() }).partial().shape,
  jobs: z.number(),
  failed: z.number(),
});
export type UsageRow = z.output<typeof usageRowSchema>;

const troubleSchema = jobRecordSchema.pick({ workflowId: true, outcome: true, atMs: true, reason: true }).extend({
  /** The same job has succeeded since, with the same group, period and parameters. */
  isMended: z.boolean(),
});
export type JobTrouble = z.output<typeof troubleSchema>;

/** `to` is without the secret part of its address. */
const deliverySchema = z.object({ to: z.string(), error: z.string().optional() });
export type Delivery = z.output<typeof deliverySchema>;

const READ = { operation: 'read', on: wholeOf('fuxi') } as const;
const ADMIN = { operation: 'admin', on: wholeOf('fuxi') } as const;

export const JOB_METHODS = {
  /** Stores a record, and has the team of a failed or late job told. The same record again changes nothing. */
  recordJob: idempotentMethod({ request: jobRecordSchema, access: ADMIN }),
  /** A run, if the job has succeeded for all dates that begin so (core/ledger.ts). Otherwise `why` says what is in the way, unless it has not run at all. */
  succeededJob: idempotentMethod({
    request: earlierJobSchema,
    response: z.object({ run: z.object({ workflowId: z.string(), runId: z.string() }).optional(), why: z.string().optional() }),
    access: READ,
  }),
  /** Of the jobs that have ended in this time. Days are those of UTC. */
  usage: idempotentMethod({
    request: z.object({ by: z.array(z.enum(USAGE_KEYS)).min(1), fromMs: z.number(), untilMs: z.number() }),
    response: z.object({ rows: z.array(usageRowSchema) }),
    access: READ,
  }),
  /** Jobs that failed or were late, newest first, and messages about them that could not be sent. */
  jobTroubles: idempotentMethod({
    request: z.object({ sinceMs: z.number(), limit: z.int().min(1).max(1_000) }),
    response: z.object({ jobs: z.array(troubleSchema), unsent: z.array(deliverySchema) }),
    access: { operation: 'read', on: wholeOf('shennong') },
  }),
  /** Chooses who is told, and sends each of them a test message. With nobody, the group has the team of the group above it. */
  setTeam: idempotentMethod({
    request: z.object({ group: z.string(), team: teamSchema }),
    response: z.object({ sent: z.array(deliverySchema) }),
    access: ADMIN,
  }),
  teams: idempotentMethod({
    response: z.object({ teams: z.array(z.object({ group: z.string(), to: z.array(z.string()) })) }),
    access: READ,
  }),
};
