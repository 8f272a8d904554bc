/** Input and progress of the workflow `fuxiBackfill`, which runs one job for many dates. */
import { z } from 'zod';
import { dateSchema } from './core/run-fields.ts';

export const FUXI_BACKFILL = 'fuxiBackfill';
/** Limited because the backfill's workflow history contains the job document once per date. */
export const BACKFILL_DATES_MAX = 1_000;

export const BACKFILL_CONCURRENCY_MAX = 100;

export const backfilledJobId = (name: string, date: string): string => `${name}-${date}`;

export const backfillSchema = z.strictObject({
  job: z.looseObject({ name: z.string() }),
  /** The jobs start in this order. */
  dates: z.array(dateSchema).min(1).max(BACKFILL_DATES_MAX),
  /** Maximum number of jobs that run concurrently. */
  atOnce: z.int().min(1).max(BACKFILL_CONCURRENCY_MAX).default(1),
});

/** Answer of the query `progress`. */
export interface BackfillProgress {
  startedAtMs: number;
  dates: number;
  done: number;
  /** Workflow ids of the running jobs. */
  running: string[];
  failed: string[];
}

/** The workflow `fuxiRepair` is a backfill of several jobs whose runs depend on each other. */
export const FUXI_REPAIR = 'fuxiRepair';
export const BACKFILL_TYPES = [FUXI_BACKFILL, FUXI_REPAIR];

export const repairSchema = z.strictObject({
  jobs: z.array(z.strictObject({ document: backfillSchema.shape.job, memo: z.record(z.string(), z.unknown()).default({}) })),
  /** `job` is the name of a document. `after` has the positions of earlier runs that must succeed first. */
  runs: z.array(z.strictObject({ job: z.string(), date: dateSchema, after: z.array(z.int().min(0)).default([]) })).min(1),
  atOnce: backfillSchema.shape.atOnce,
});
export type Repair = z.output<typeof repairSchema>;

/** The documents and dates in the input of either workflow. */
export function backfilledJobs(input: unknown): Pick<z.output<typeof backfillSchema>, 'job' | 'dates'>[] {
  const backfill = backfillSchema.safeParse(input).data;
  if (backfill) return [backfill];
  const { jobs = [], runs = [] } = repairSchema.safeParse(input).data ?? {};
  return jobs.map(({ document }) => ({ job: document, dates: runs.filter(({ job }) => job === document.name).map(({ date }) => date) }));
}
