/** The workflow `odpsPurge` removes for good what is no longer in a table. */

export const ODPS_PURGE = 'odpsPurge';

export interface PurgeRequest {
  table: string;
  /** Also purges all that jobs have made from the table. */
  downstream?: boolean | undefined;
  /** Only returns the plan. */
  preview?: boolean | undefined;
  quotaGroup?: string | undefined;
  user?: string | undefined;
}

export interface PurgedJob {
  job: string;
  quotaGroup: string;
}

export interface PurgePlan {
  table: string;
  /** `rewrittenBytes`: the current files with deleted rows or dropped columns. A missing table was dropped, renamed or never published. */
  tables: { name: string; isMissing?: boolean; pastVersions: number; deletedRows: number; rewrittenBytes: number }[];
  /** The directories and prefixes whose replaced content goes. */
  paths: string[];
  /** The jobs that lose their kept outputs, failed runs, trials and examples of failed checks. */
  jobs: PurgedJob[];
  trials: number;
  /** The number of runs that can't be undone afterwards. */
  undos: number;
  /** What may still have the erased values. */
  notReached: string[];
}

export interface PurgeResult extends PurgePlan {
  isPreview: boolean;
}

/** In their order, each with what it does. */
export const PURGE_STEPS = {
  await: 'wait for the jobs and statements that began earlier',
  outputs: 'remove trials and kept outputs',
  rewrite: 'write the files with deleted rows again',
  versions: 'remove past versions and replaced outputs',
  disks: 'wait until the nodes have deleted their copies',
} as const;
export type PurgeStep = keyof typeof PURGE_STEPS;

export interface PurgeRights {
  mayWrite(location: string): boolean;
  mayRun(quotaGroup: string): boolean;
}

/** `infra` implements it. Failures: InvalidPurge, PurgeIncomplete. */
export interface Purger {
  plan(request: PurgeRequest, rights: PurgeRights): Promise<PurgePlan>;
  /** Idempotent. */
  run(step: PurgeStep, plan: PurgePlan, signal: AbortSignal): Promise<void>;
}
