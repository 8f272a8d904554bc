/** Trials, which are jobs with `trial: true`, and the workflows that compare a trial with production and undo a run. */

import { DAY_MS } from '../base/units.ts';
import type { Job } from './core/document/job.ts';
import type { SubmitterStatement } from './core/document/submission.ts';

export const FUXI_DIFF = 'fuxiDiff';
export const FUXI_UNDO = 'fuxiUndo';

export const TRIAL_DAYS = 7;
const REPLACED_DAYS_DEFAULT = 7;
/** As long as Temporal keeps the run, and OSS a publication. */
export const REPLACED_DAYS_MAX = 30;

export const undoableMsOf = ({ keepReplacedMs = REPLACED_DAYS_DEFAULT * DAY_MS }: Job): number => keepReplacedMs;

/** The input of `fuxiDiff`. The rights on the workflow follow from `quotaGroup`, which must be that of the job. */
export interface RunRequest {
  /** The job's workflow id. */
  job: string;
  /** @default its last run */
  runId?: string | undefined;
  quotaGroup?: string | undefined;
  user?: string | undefined;
  submitter?: SubmitterStatement;
  /** An undo changes nothing, but has its result or failure. A diff compares nothing, but fails if the trial is outdated. */
  preview?: boolean;
  /** For a diff: the workflow id of an earlier trial, whose outputs count in place of the published ones. */
  against?: string | undefined;
}

export interface UndoRequest extends RunRequest {
  /** Also undoes the later runs of the same job that have replaced its outputs. */
  andLater?: boolean;
}

export interface UndoResult {
  job: string;
  runId: string;
  isPreview: boolean;
  publishedAtMs: number;
  /** `from` is the job whose output is there again, if lineage knows one. */
  outputs: { name: string; from?: string | undefined }[];
  cursors: number;
  laterRuns: number;
  /** Their workflow ids. Absent in the results of earlier versions. */
  laterJobs?: string[];
  /** What can't be taken back, such as exports. */
  notUndone: string[];
}

/** The id of a diff or an undo. One run has one of each at a time. */
export const idAboutRun = (verb: string, { workflowId, runId }: { workflowId: string; runId: string }): string =>
  `${workflowId}.${verb}.${runId.slice(-8)}`;

/** The job that compares the rows for this diff. */
export const diffJobId = (diffId: string): string => `${diffId}/rows`;

export const CHANGE_KINDS = ['changed', 'added', 'removed'] as const;
export type ChangeKind = (typeof CHANGE_KINDS)[number];
export type Changes = Record<ChangeKind, { count: number; examples: string[] }>;

export interface OutputDiff {
  /** A table, directory or prefix. */
  name: string;
  isNew: boolean;
  /** Set if either side is a view, whose rows are not compared. `view` alone means that it is new, or has the same query. */
  view?: 'view' | 'has another query' | 'was a table' | 'was a view';
  /** The columns that differ, with their types. */
  columns: { name: string; before?: string | undefined; after?: string | undefined }[];
  /** Without it, a changed row counts as removed and added. */
  key?: string[] | undefined;
  /** Absent if the output is no table. Only the columns that both sides have are compared. */
  rows?: Changes;
  /** Absent for a SQL table. */
  files?: Changes;
}

export interface TrialDiff {
  outputs: OutputDiff[];
  notes: string[];
  /** Those of the `notes` that are warnings of a trial. */
  warnings?: string[];
}

/** Why an ended run has no trial to compare or promote. A promotion that was refused still stands for its trial. */
export function whyNoTrial(id: string, { trial, promotes }: Readonly<Record<string, unknown>>, hasSucceeded: boolean): string | undefined {
  if (promotes)
    return hasSucceeded ? `${id} was promoted already, which is possible once, also after an undo; run another trial` : undefined;
  if (!trial) return `${id} is no trial; start one with: feitian job submit FILE --trial`;
  return hasSucceeded ? undefined : `the trial ${id} has not succeeded`;
}
