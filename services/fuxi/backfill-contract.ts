/** The workflow `fuxiBackfill` runs one job for many dates. */
import { z } from 'zod';
import { dateSchema } from './core/run-fields.ts';

export const FUXI_BACKFILL = 'fuxiBackfill';
/** Its history has the document once for each of them. */
export const BACKFILL_DATES_MAX = 1_000;

export const AT_ONCE_MAX = 100;

export const backfilledJobId = (name: string, date: string): string => `${name}-${date}`;

export const backfillSchema = z.strictObject({
  /** A job document. */
  job: z.looseObject({ name: z.string() }),
  /** The jobs start in this order. */
  dates: z.array(dateSchema).min(1).max(BACKFILL_DATES_MAX),
  /** How many run at the same time. */
  atOnce: z.int().min(1).max(AT_ONCE_MAX).default(1),
});

/** Answer of the query `progress`. */
export interface BackfillProgress {
  startedAtMs: number;
  dates: number;
  done: number;
  /** The ids of jobs. */
  running: string[];
  failed: string[];
}
