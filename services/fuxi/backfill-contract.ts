/** Input and progress of the workflow `fuxiBackfill`, which runs one job for many dates. */
import { z } from 'zod';
import { dateSchema, RUN_FIELDS } from './core/document/run-fields.ts';

export const FUXI_BACKFILL = 'fuxiBackfill';
/** Takes the same input, and only returns the plan. */
export const FUXI_BACKFILL_PLAN = 'fuxiBackfillPlan';
/** The key in a job's memo for `PlannedRun.keepsRows`. */
export const KEEPS_ROWS_MEMO = 'feitianKeepsRows';
/** The same for `PlannedRun.checksSteps`. */
export const CHECKS_STEPS_MEMO = 'feitianChecksSteps';
export const REPAIRED_STATES = ['failed', 'missing', 'stale', 'unknown'] as const;
/** Limited because the backfill's workflow history contains the job document once per date. */
export const BACKFILL_DATES_MAX = 1_000;

export const BACKFILL_CONCURRENCY_MAX = 100;

export const backfilledJobId = (name: string, date: string): string => `${name}-${date}`;

export const backfillSchema = z.strictObject({
  job: z.looseObject({ name: z.string() }),
  /** All of these run. They start in this order, unless one depends on another. */
  dates: z.array(dateSchema).min(1).max(BACKFILL_DATES_MAX).optional(),
  /** In place of `dates`, these four choose periods as the options of `job backfill` do. That makes the backfill a *repair*. */
  only: z.array(z.enum(REPAIRED_STATES)).min(1).optional(),
  downstream: z.boolean().optional(),
  from: dateSchema.optional(),
  to: dateSchema.optional(),
  /** Maximum number of jobs that run concurrently. */
  atOnce: z.int().min(1).max(BACKFILL_CONCURRENCY_MAX).default(1),
});

export type Backfill = z.output<typeof backfillSchema>;

export interface PlannedRun {
  job: string;
  period: string;
  date: string;
  why: string;
  /** The positions of earlier runs that must succeed first. */
  after: number[];
  /** The positions of earlier runs that must end first, with any outcome. */
  behind?: number[];
  /** The run fails instead of emptying an output, because of this change of its input, which may be a deletion. */
  keepsRows?: string;
  /** The plan has not seen this pipeline's steps. A step fails instead of publishing if the plan would have spared the period. */
  checksSteps?: boolean;
  /** The tasks that don't run, because that would harm their outputs, or because only such tasks need them. */
  without?: string[];
  /** For the field of this name in the job's document. */
  supersedes?: Record<string, string>[];
}

/** A job of a pipeline's run that has `checksSteps`. */
export interface CheckedStep {
  /** The fields of the pipeline's document that identify its periods. */
  inherited: Backfill['job'];
  date: string;
  /** Absent if a release before 0.5 has started the pipeline. */
  pipelineRunId?: string | undefined;
}

export interface RepairPlan {
  runs: PlannedRun[];
  /** Messages about periods that are left out, and about runs with a risk. */
  notes: string[];
  /** Those of the notes that say why a result may be wrong. They come first. */
  warnings?: string[] | undefined;
}

export interface BackfillPlan extends RepairPlan {
  /** The documents of the other jobs that run. */
  jobs: Repair['jobs'];
}

/** Answer of the query `progress`. */
export interface BackfillProgress {
  startedAtMs: number;
  dates: number;
  done: number;
  /** Workflow ids of the running jobs. */
  running: string[];
  failed: string[];
  isPlanning?: true;
  /** Those of the plan. */
  notes?: string[];
  warnings?: string[] | undefined;
}

/** The workflow `fuxiRepair` is a backfill of several jobs whose runs depend on each other. */
export const FUXI_REPAIR = 'fuxiRepair';
export const BACKFILL_TYPES = [FUXI_BACKFILL, FUXI_REPAIR];

export const repairSchema = z.strictObject({
  jobs: z.array(z.strictObject({ document: backfillSchema.shape.job, memo: z.record(z.string(), z.unknown()).default({}) })),
  /** `job` is the name of a document. The other fields are as in `PlannedRun`. */
  runs: z
    .array(
      z.strictObject({
        job: z.string(),
        date: dateSchema,
        after: z.array(z.int().min(0)).default([]),
        behind: z.array(z.int().min(0)).optional(),
        keepsRows: z.string().optional(),
        checksSteps: z.boolean().optional(),
        without: z.array(z.string()).optional(),
        supersedes: RUN_FIELDS.supersedes,
      }),
    )
    .min(1),
  notes: z.array(z.string()).optional(),
  atOnce: backfillSchema.shape.atOnce,
});
export type Repair = z.output<typeof repairSchema>;

/** What carries out a backfill's plan. `memo` is for the runs of its own job. */
export const repairOf = ({ job, atOnce }: Backfill, { jobs, runs, notes }: BackfillPlan, memo: Record<string, unknown> = {}): Repair => ({
  jobs: [{ document: job, memo }, ...jobs],
  runs: runs.map(({ why: _, period: __, ...run }) => run),
  atOnce,
  ...(notes.length > 0 && { notes }),
});

/** The documents and dates in the input of either workflow. `partialDates` are those for which only some tasks run. */
export function backfilledJobs(input: unknown): { job: Backfill['job']; dates: string[]; partialDates: string[] }[] {
  const backfill = backfillSchema.safeParse(input).data;
  if (backfill) return [{ job: backfill.job, dates: backfill.dates ?? [], partialDates: [] }];
  const { jobs = [], runs = [] } = repairSchema.safeParse(input).data ?? {};
  return jobs.map(({ document }) => {
    const own = runs.filter(({ job }) => job === document.name);
    return { job: document, dates: own.map(({ date }) => date), partialDates: own.flatMap(({ date, without }) => (without ? date : [])) };
  });
}
