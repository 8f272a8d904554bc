/**
 * Shennong's records of jobs: their resource usage, their outcome, and who is notified if one fails or is late. A recurring job has a *date*, the
 * local time that a run is for, and each run covers a period of data, such as a day. Another job can wait for such a period with `after`.
 */

import { z } from 'zod';
import { quotaResource } from '../fuxi/master-contract.ts';
import { idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';

/** `late`: the job had not ended by its `due` time. That is not final, so the job gets a second record when it ends. */
export const JOB_OUTCOMES = ['done', 'failed', 'cancelled', 'late'] as const;

const usageSchema = z.object({ cpuSeconds: z.number(), memoryGiBSeconds: z.number(), bytesRead: z.number(), bytesStored: z.number() });

const parametersSchema = z.record(z.string(), z.string()).default({});

/** The field `pipeline` of a job's document, and the path of the files that were sent with it. */
const pipelineFactsSchema = z.object({
  workflow: z.string(),
  taskQueue: z.string(),
  version: z.string().optional(),
  codeVersion: z.string().optional(),
  programs: z.string().optional(),
});
export type PipelineFacts = z.output<typeof pipelineFactsSchema>;

/** How many of a task's checks have each result. */
export const checkCountsSchema = z.object({ passed: z.int(), warned: z.int(), failed: z.int() });
export type CheckCounts = z.output<typeof checkCountsSchema>;

/** What repairs and statuses must know of a run, when Temporal may have deleted its history. */
const runFactsSchema = z.object({
  /** By task, for those with checks that have a result, and by `testedTableKey` for the tables with tests of their own. */
  checks: z.record(z.string(), checkCountsSchema).optional(),
  /** The first warnings of a successful run. A `key` stays the same from run to run, also if the numbers in its `text` change. */
  warnings: z.array(z.object({ key: z.string(), text: z.string() })).optional(),
  /** It has failed because the jobs or files in its `after` did not come in time. */
  hasTimedOutWaiting: z.boolean().optional(),
  /** How long the job had a task that was ready, and no container at all. */
  waitedMs: z.number().optional(),
  /** For a failed run: equal for jobs that fail for the same reason. It has the error's type and first line, but no name of a job, task or node. */
  causeKey: z.string().optional(),
  /** For a run without success: it has published, or may have. */
  mayHavePublished: z.boolean().optional(),
  /** A repair has run it in spite of this change of its input, which may be a deletion. */
  doubt: z.string().optional(),
  pipeline: pipelineFactsSchema.optional(),
});
export type RunFacts = z.output<typeof runFactsSchema>;

export const jobRecordSchema = z.object({
  workflowId: z.string(),
  runId: z.string(),
  name: z.string(),
  user: z.string(),
  quotaGroup: z.string(),
  /** The local time that the job ran for. For a job without dates or a schedule: its start in UTC. */
  date: z.string(),
  /** The period of data that the run covers, as a prefix of `date`, such as `2026-03-14`. Absent in records of older versions. */
  period: z.string().optional(),
  /** A cron expression, with its time zone. */
  schedule: z.string().optional(),
  parameters: parametersSchema,
  isDated: z.boolean(),
  outcome: z.enum(JOB_OUTCOMES),
  /** Absent for a run that Temporal has ended. */
  startedAtMs: z.number().optional(),
  /** When the job ended, or was due. */
  atMs: z.number(),
  reason: z.string().default(''),
  /** The job is part of a larger operation, such as an SQL query. That operation reports any failure, so no notification is sent. */
  isStep: z.boolean(),
  usage: usageSchema.optional(),
  /** The run makes up for those of earlier dates (core/made-up.ts). */
  isCumulative: z.boolean().optional(),
  /** How a successful run has written each table, such as `append`. Absent in records of older versions. */
  writeModes: z.record(z.string(), z.string()).optional(),
  /** Absent in records of releases before 0.5. */
  facts: runFactsSchema.optional(),
});
export type JobRecord = z.output<typeof jobRecordSchema>;

/**
 * A job that depends on another (`after`) is checked against the list of that job's runs, the ledger. This is one entry. A `queued` run is pending in
 * a backfill or a schedule. `atMs` is when the run ended, or else when it or its backfill started.
 */
export interface LedgerRun
  extends Pick<
    JobRecord,
    | 'workflowId'
    | 'runId'
    | 'quotaGroup'
    | 'date'
    | 'period'
    | 'schedule'
    | 'parameters'
    | 'isDated'
    | 'startedAtMs'
    | 'atMs'
    | 'isCumulative'
    | 'writeModes'
    | 'facts'
  > {
  outcome: 'done' | 'failed' | 'cancelled' | 'running' | 'queued';
  /** The start of the reason why it failed. */
  reason?: string;
}

/** The paths and tables that a run has read and published. */
export interface RunDatasets {
  inputs: string[];
  outputs: string[];
}

/** The parameters that a schedule has had since some time. */
export interface ScheduledParameters {
  parameters: Readonly<Record<string, string>>;
  sinceMs: number;
}

export interface LedgerSchedule extends Pick<JobRecord, 'quotaGroup' | 'schedule' | 'parameters'> {
  queued: LedgerRun[];
  timeline: ScheduledParameters[];
  /** The document of a job with `onChange` that does not use its date, and so needs no run on a day without a change. */
  watching?: Record<string, unknown>;
}

const runSchema = jobRecordSchema.pick({ workflowId: true, runId: true });
const afterAnswerSchema = z.object({
  run: runSchema.optional(),
  why: z.string().optional(),
  /** This run counts if the inputs that the document watches have not changed since. Only a worker can tell. */
  unlessChanged: z.object({ run: runSchema, document: z.record(z.string(), z.unknown()) }).optional(),
});
export type AfterAnswer = z.output<typeof afterAnswerSchema>;

/** What Shennong asks Temporal about jobs. `infra` implements it. */
export interface JobRunsPort {
  /** The runs of a job that have not ended, or whose record has not arrived yet. */
  unrecordedRuns(name: string): Promise<LedgerRun[]>;
  /** The runs that have ended since `sinceMs` without a chance to write their record, such as terminated ones. */
  abruptEnds(sinceMs: number): AsyncIterable<{ runId: string; read(): Promise<JobRecord> }>;
  /** The schedule that `feitian job` has created for a job name, with its queued runs. */
  scheduleOf(name: string): Promise<LedgerSchedule | undefined>;
}

/** The request of `succeededJob`: identifies the earlier job that a job's `after` depends on. */
export const earlierJobSchema = z.object({
  name: z.string(),
  /** A date prefix, such as `2026-03` or `2026-03-14`. */
  date: z.string(),
  parameters: parametersSchema,
  /** The quota group of the earlier job, if the document names one. */
  group: z.string().optional(),
  /** The quota group of the asking job. */
  ownGroup: z.string(),
});

/** The only port on which mail uses implicit TLS. Alertmanager allows no other. */
export const SMTPS_PORT = 465;

/** What a team hears of only if it asks. */
export const OPTIONAL_TOPICS = ['warnings', 'stale', 'waiting'] as const;
export type OptionalTopic = (typeof OPTIONAL_TOPICS)[number];

/** Who is notified about the jobs of a quota group. */
export const teamSchema = z.object({
  /** Each is a webhook URL, `slack:<webhook URL>`, `openlineage:<URL>` or `mailto:<address>`. */
  to: z.array(z.string()).max(50),
  also: z.array(z.enum(OPTIONAL_TOPICS)).optional(),
  smtp: z
    .object({ host: z.string(), user: z.string().optional(), password: z.string().optional(), from: z.string().optional() })
    .optional(),
  /** URL of the cluster's workflow list in Temporal's Web UI, for links. */
  workflowsUrl: z.string().optional(),
  /** `pages` of cluster.json, for links. */
  pagesUrl: z.string().optional(),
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

const jobProblemSchema = jobRecordSchema.pick({ workflowId: true, outcome: true, atMs: true, reason: true }).extend({
  runId: z.string().optional(),
  /** The same job has succeeded since, with the same group, period and parameters. */
  isMended: z.boolean(),
  /** From `failedJobs`: the number of failed runs that this one stands for. */
  runs: z.int().optional(),
});
export type JobProblem = z.output<typeof jobProblemSchema>;

/** The result of sending one notification. `to` has the secret part of its address redacted. */
const deliverySchema = z.object({ to: z.string(), error: z.string().optional() });
export type Delivery = z.output<typeof deliverySchema>;

const READ = { operation: 'read', on: rootResourceOf('fuxi') } as const;
/** The handler requires `READ`, or else answers for the caller's team. */
const READ_OR_OWN_TEAM = 'identified';
const ADMIN = { operation: 'admin', on: rootResourceOf('fuxi') } as const;

export const JOB_METHODS = {
  /** Stores a record, and notifies the team of a failed or late job. Idempotent. */
  recordJob: idempotentMethod({ request: jobRecordSchema, access: ADMIN }),
  /** Returns a run if the job has succeeded for all dates with this prefix (core/ledger.ts). Otherwise `why` has the reason, if it ever ran. */
  succeededJob: idempotentMethod({
    request: earlierJobSchema,
    response: afterAnswerSchema,
    access: READ,
  }),
  /** The ended, running and queued runs of a job, in one or all quota groups, whose date begins with `datePrefix`. */
  runsOfJob: idempotentMethod({
    request: z.object({ name: z.string(), datePrefix: z.string(), quotaGroup: z.string().optional() }),
    response: z.object({ runs: z.array(z.custom<LedgerRun>()) }),
    access: {
      operation: 'read',
      on: ({ quotaGroup }, cluster) => (quotaGroup === undefined ? `fuxi://${cluster}/` : quotaResource(quotaGroup, cluster)),
    },
  }),
  /** Resource usage of the jobs that ended in this time range. Days are in UTC. */
  usage: idempotentMethod({
    request: z.object({ by: z.array(z.enum(USAGE_KEYS)).min(1), fromMs: z.number(), untilMs: z.number() }),
    response: z.object({ rows: z.array(usageRowSchema) }),
    access: READ_OR_OWN_TEAM,
  }),
  /** Jobs that failed or were late, newest first, and messages about them that could not be sent. */
  jobTroubles: idempotentMethod({
    request: z.object({ sinceMs: z.number(), limit: z.int().min(1).max(1_000) }),
    response: z.object({ jobs: z.array(jobProblemSchema), unsent: z.array(deliverySchema) }),
    access: { operation: 'read', on: rootResourceOf('shennong') },
  }),
  /** The last failure of each job, period and set of parameters, unresolved ones first, in the quota groups that the caller may read. */
  failedJobs: idempotentMethod({
    request: z.object({ sinceMs: z.number(), limit: z.int().min(1).max(1_000) }),
    response: z.object({ jobs: z.array(jobProblemSchema) }),
    access: 'identified',
  }),
  /** The jobs and pipelines with a record for such a date, in the quota groups that the caller may read. */
  jobNames: idempotentMethod({
    request: z.object({ datePrefix: z.string() }),
    response: z.object({ jobs: z.array(jobRecordSchema.pick({ name: true, quotaGroup: true })) }),
    access: 'identified',
  }),
  /** Sets who is notified, and sends each recipient a test message. Without recipients, the group inherits its parent's team. */
  setTeam: idempotentMethod({
    request: z.object({ group: z.string(), team: teamSchema }),
    response: z.object({ sent: z.array(deliverySchema) }),
    access: ADMIN,
  }),
  teams: idempotentMethod({
    response: z.object({ teams: z.array(z.object({ group: z.string(), to: z.array(z.string()), also: teamSchema.shape.also })) }),
    access: READ_OR_OWN_TEAM,
  }),
};
