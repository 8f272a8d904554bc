/** The workflow `fuxiTrigger` takes a document with `schedule.onChange`, and runs it once if an input has a new version. */
import { JOBS_DIRECTORY } from './contract.ts';

/** The Pangu directory with one file for each job, which holds the input versions that the job has already run for. */
export const WATCHED_DIRECTORY = `${JOBS_DIRECTORY}/watched`;

export const FUXI_TRIGGER = 'fuxiTrigger';

/** A job has one trigger at a time, whichever worker starts it. */
export const triggerId = (name: string): string => `trigger-${name}`;

export interface InputChange {
  /** The day that the job runs for. */
  date: string;
  /** What to store once it has run: hashes of the inputs' versions, by a hash of the inputs' names. */
  versions: Record<string, string>;
}
