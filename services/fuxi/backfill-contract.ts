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
