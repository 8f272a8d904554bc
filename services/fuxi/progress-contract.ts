/** The progress, plan and result of a job, as clients see them. */

import type { InstanceValues, Resources } from './contract.ts';
import type { Rejected } from './files-contract.ts';
import type { MirroredTable } from './mirror-contract.ts';
import type { FetchedSource } from './source-contract.ts';

export const JOB_PHASES = ['waiting', 'planning', 'running', 'publishing', 'done', 'failed', 'cancelled'] as const;
export type JobPhase = (typeof JOB_PHASES)[number];

/**
 * What a job can wait for. `job` is an earlier job, `node` means that no node is large enough, and `lock` is a lock in an external
 * database or elsewhere.
 */
export const WAIT_KINDS = ['job', 'files', 'containers', 'node', 'slot', 'lock', 'libraries', 'image'] as const;
export type WaitKind = (typeof WAIT_KINDS)[number];

export interface TaskProgress {
  instances: number;
  done: number;
  running: number;
  /** Attempts that have failed so far, including those whose instance succeeded later. */
  failedAttempts: number;
  backups: number;
  /** Instances that were run again because their output was lost. */
  rerun: number;
  containers: number;
  bytesIn: number;
  bytesInTotal: number;
  bytesOut: number;
  recordsIn: number;
  recordsOut: number;
  /** Instances among the `done` ones that have failed, as `mayFail` allows. Absent if there are none. */
  failed?: number;
  /** Instances among the `done` ones whose output is that of an earlier run. Absent if there are none. */
  skipped?: number;
  /** Total duration of all winning attempts. */
  attemptMs: number;
  /** Total duration of the other attempts that have ended, if there are any. */
  lostMs?: number;
  startedAtMs?: number;
  finishedAtMs?: number;
  /** Why the task makes no progress. Set at once if no node is large enough for it, and otherwise after 10 to 15 seconds. */
  waits?: string;
  /** The kind of that wait, once it has lasted for those seconds. */
  waitKind?: WaitKind;
  /** Containers that are installing libraries, if there are any. */
  installing?: number;
  /** Set if this task is paused individually. */
  paused?: true;
}

export interface EarlierRun {
  workflowId: string;
  runId: string;
}

export interface JobNotes {
  /** What may make the result wrong, once for each cause, with the tasks that it concerns. Absent if a worker of an earlier release answers. */
  warnings?: string[];
  /** Notes for the user, such as how files were read as tables and what was inferred. Each begins with its task's name. */
  notes?: string[];
  /** The indexes of the `notes` that `warnings` repeats. */
  warningIndexes?: number[];
}

/** A task of checks, such as `orders.checks`, that has given warnings. */
export interface WarnedChecks {
  task: string;
  /** The id of the run that has its example rows, if that is an earlier one. */
  ranIn?: string | undefined;
}

export type TestCounts = Record<'passed' | 'warned' | 'failed', number>;

/** The record of a run has the results of a table's own tests under this key, beside those of the tasks. */
export const testedTableKey = (task: string, table: string): string => `${task}/${table}`;

/** A table or view that a task builds beside others, such as a model of a dbt project. */
export interface BuiltTable {
  table: string;
  /** Such as `table`, `view`, `seed`, `incremental` or `snapshot`. */
  kind: string;
  /** `skipped`: something before it has failed. `tested`: the task only runs its tests, as for a source. */
  state: 'waiting' | 'running' | 'built' | 'failed' | 'skipped' | 'tested';
  /** How long it took to build. */
  ms?: number | undefined;
  /** Absent until a test of it has run. */
  tests?: TestCounts | undefined;
  /** The other fields are set when the task is done. A view has no `rows`. */
  rows?: number | undefined;
  isChanged?: boolean | undefined;
  /** A column whose values a test has found to be unique. */
  key?: string[] | undefined;
}

export type ReportedTable = MirroredTable | BuiltTable;

/** How far an attempt is with some of its tables. */
export interface TableProgress {
  task: string;
  attempt: number;
  tables: ReportedTable[];
}

/** Answer of the query `progress`. */
export interface JobProgress extends JobNotes {
  name: string;
  /** The local time that the job runs for, if its document uses dates. */
  date?: string;
  /** The jobs and files that are still missing, in the phase `waiting`. */
  waitsFor?: string[];
  /** Set if the job has waited for some seconds, and none of its tasks makes progress. */
  waitKind?: WaitKind;
  /** The earlier runs that this job waited for. */
  after?: EarlierRun[];
  phase: JobPhase;
  paused: boolean;
  tasks: Record<string, TaskProgress>;
  /** Directories that were or will be published. */
  outputs: string[];
  /** SQL tables and partitions that were or will be loaded, if there are any. */
  tables?: string[];
  /** Absent if there are none. Their texts are among the `warnings`. */
  warnedChecks?: WarnedChecks[];
  /** The tables of each mirror, by task, as far as they are known. */
  mirrors?: Record<string, MirroredTable[]>;
  /** The same for the tasks with a private DuckDB. */
  built?: Record<string, BuiltTable[]>;
  /** The outputs with a connection, if there are any. They are written after the publication. */
  exports?: { to: string; isDone: boolean }[];
  /** Set if the outputs are published, but the job is not done: it runs the tasks that come after that, or one of them has failed. */
  isPublished?: true;
  failure?: string;
  /** Set for a trial, and for a promotion until it has published. Nothing of `outputs` and `tables` is published then. */
  trial?: true;
  /** The task that has failed first. */
  failedTask?: string;
  startedAtMs: number;
  finishedAtMs?: number;
  /** Milliseconds spent planning and publishing. */
  planMs?: number;
  publishMs?: number;
  /** The address of the run's attempts and their logs (`AttemptList`). Behind a gate, it is relative to the gate's. Absent without pages. */
  attempts?: string | undefined;
}

/** The JSON at the address `attempts` of a job's progress. The parameters `task` and `instance` narrow it. */
export interface AttemptList {
  attempts: {
    task: string;
    instance: number;
    attempt: number;
    node: string;
    state: 'running' | 'done' | 'failed' | 'killed';
    startedAtMs: number;
    logBytes: number;
    /** The address of its log, as plain text. */
    log: string;
  }[];
  /** The nodes that did not answer, with the errors. Their attempts are missing. */
  silent: string[];
  /** The attempts with a log that the nodes have left out. */
  omittedLogs: number;
}

/** Answer of the query `plan`. */
export interface JobPlan {
  tasks: Record<
    string,
    { instances: number; after: string[]; inputBytes: number; inputFiles: number; program: string; resources: Resources }
  >;
  order: string[];
  outputs: { task: string; directory: string; overwrite: boolean; isTree?: true }[];
  /** The SQL tables and partitions that tasks load, if there are any. */
  tables?: { task: string; table: string }[];
}

/** Answer of the query `why`: the decisions, oldest first, each with the rule that applied and the numbers behind it. */
export interface Decision {
  atMs: number;
  task?: string;
  rule: string;
  because: string;
}

/** Answer of the query `overview`: those of `progress`, `plan` and `why`, for the cost of one replay. */
export interface JobOverview {
  progress: JobProgress;
  plan?: JobPlan;
  decisions: Decision[];
}

/** An instance that has failed without failing its task. */
export interface FailedInstance {
  instance: number;
  /** The first line of its last error. */
  message?: string;
  /** Set if it has an output, which lacks only these rows or files. */
  rejected?: Rejected;
}

/** The optional fields are absent if they would be empty. */
export interface JobResult {
  /** The commit or archive that the job was fetched from. */
  source?: FetchedSource;
  /** What may make the result wrong, for each task separately. Absent if there is nothing. */
  warnings?: string[];
  outputs: { directory: string; files: number; bytes: number; records: number }[];
  tasks: Record<string, TaskProgress>;
  /** `snapshotAtMs`: for the copy of a mirror, the time at which its source had these rows. */
  tables?: { table: string; partition?: Record<string, string>; rows: number; snapshotAtMs?: number | undefined }[];
  /** The rows of each task that has `result`. */
  values?: Record<string, InstanceValues[]>;
  /** By task: the instances that failed, as `mayFail` allows. */
  failed?: Record<string, FailedInstance[]>;
  /** By task, for `feitian plan`: the packed catalogue of a mirror's source, or a note on why there is none. */
  probes?: Record<string, { catalogue?: string; notes?: string[] }>;
}
