/** What a cursor relies on: the code that its rows pass through, and the SQL tables that have them. */
import type { Job } from './core/document/job.ts';
import { firstNameOf } from './core/document/job-names.ts';
import type { Versions } from './core/record/dependency.ts';

/** A SQL table that gets the rows of a cursor. */
export interface CursorTarget {
  table: string;
  /** The tag of the files that have these rows. */
  writer: string;
  /** For a merge: the columns that identify a row in the whole table, in lowercase. */
  key?: string[] | undefined;
  /** All rows go to one partition. */
  hasPartition: boolean;
}

/** Begins the `writer` of an append. */
export const APPENDER_PREFIX = 'append ';

export interface CursorCode {
  /** The versions of the programs, views and functions. */
  programs: Versions;
  /** Hashes by path, of the files that the programs have read. */
  files: Record<string, string>;
}

export interface StoredCursor {
  /** The run that has published last. */
  version?: string | undefined;
  value?: string | undefined;
  /** The run that has set `value`. */
  movedBy?: string | undefined;
  /** Absent if a release before 0.4 has moved the cursor. */
  code?: CursorCode | undefined;
  /** What else has happened to its tables, as a clause. */
  targetChange?: string | undefined;
  /** That change has ended the cursor. */
  hasEnded?: boolean | undefined;
  /** There is no such cursor, but its table has rows that another cursor of the same job has appended. */
  predecessor?: 'otherTask' | 'otherParameters' | undefined;
  /** The current versions of its tables, by id. */
  tableVersions?: Record<string, number> | undefined;
}

/** How a run has begun. */
export interface CursorStart extends Pick<StoredCursor, 'tableVersions' | 'movedBy'> {
  /** It has got the stored value. */
  isResumed: boolean;
}

/** The tables that a run has read and published. */
export interface RunData {
  reads: string[];
  writes: string[];
  /** The tables that the task builds on their own earlier rows, also if this run has left them out. */
  history: string[];
}

/** Part of the JSON value of a `lastRunCursor`. */
export interface LastRuns<Run extends RunData = RunData> {
  /** By `lastRunKeyOf`. */
  lastRuns: Record<string, Run>;
}

export const lastRunKeyOf = (job: Pick<Job, 'name' | 'renamedFrom' | 'quotaGroup'>, task: string): string =>
  JSON.stringify([job.quotaGroup, firstNameOf(job), task]);
