// Generated from infra/manual/public-workflows.ts by `npm run docs`.

import type { QueryDefinition, UpdateDefinition } from '@temporalio/common';
import type { JobDocument, JobTask } from '../services/fuxi/job-document.d.ts';

/** Runs a job, a part of it, or an earlier one again. */
export declare const fuxiJob: {
  (input: FuxiJobInput): Promise<JobResult>;
  queries: { progress: QueryDefinition<JobProgress>; plan: QueryDefinition<JobPlan | null>; why: QueryDefinition<Decision[]>; overview: QueryDefinition<JobOverview> };
  updates: { pause: UpdateDefinition<void, [task?: string]>; resume: UpdateDefinition<void, [task?: string]>; retryInstance: UpdateDefinition<void, [task: string, instance: number]>; setBackup: UpdateDefinition<void, [task: string, enabled: boolean]>; setPriority: UpdateDefinition<void, [priority: number]> };
};

/** Tells which tasks a run of a job would skip. */
export declare const fuxiForecast: {
  (input: AnyJobDocument): Promise<JobForecast>;
};

/** Compares the outputs of a trial with those that it would replace. */
export declare const fuxiDiff: {
  (input: FuxiDiffInput): Promise<TrialDiff>;
};

/** Restores all that a run of a job has replaced. */
export declare const fuxiUndo: {
  (input: FuxiUndoInput): Promise<UndoResult>;
};

/** Runs a job for many dates, or repairs its periods. */
export declare const fuxiBackfill: {
  (input: FuxiBackfillInput): Promise<BackfillProgress>;
  queries: { progress: QueryDefinition<BackfillProgress> };
};

/** Returns the runs that `fuxiBackfill` would start. */
export declare const fuxiBackfillPlan: {
  (input: FuxiBackfillPlanInput): Promise<BackfillPlan>;
};

/** Carries out a plan of runs that depend on each other. */
export declare const fuxiRepair: {
  (input: FuxiRepairInput): Promise<BackfillProgress>;
  queries: { progress: QueryDefinition<BackfillProgress> };
};

/** Saves the schedules of jobs, or makes those of a repository equal to its jobs. */
export declare const fuxiApply: {
  (input: FuxiApplyInput): Promise<ApplyResult>;
};

/** Checks the input of `fuxiApply`, and returns what that would change. */
export declare const fuxiApplyPlan: {
  (input: FuxiApplyPlanInput): Promise<ApplyPlan>;
};

/** Runs the changed jobs of a repository as trials, and compares them with the applied code. */
export declare const fuxiTry: {
  (input: FuxiTryInput): Promise<TryResult>;
  queries: { progress: QueryDefinition<TryProgress> };
};

/** Answers questions about the states of jobs, tables and days. */
export declare const fuxiStates: {
  (input: FuxiStatesInput): Promise<StatesAnswer>;
};

/** Runs a query, and writes its rows to files. */
export declare const odpsQuery: {
  (input: OdpsQueryInput): Promise<JobResult>;
  queries: { progress: QueryDefinition<QueryProgress> };
};

/** Erases the past versions and kept copies of a table. */
export declare const odpsPurge: {
  (input: OdpsPurgeInput): Promise<PurgeResult>;
  queries: { progress: QueryDefinition<{
    step: string;
  }> };
};

/** Rolls out a version of a service. */
export declare const dayuRollout: {
  (input: DayuRolloutInput): Promise<RolloutResult>;
  queries: { progress: QueryDefinition<RolloutProgress>; plan: QueryDefinition<RolloutPlan | null> };
  updates: { abort: UpdateDefinition<void, []>; approve: UpdateDefinition<void, []>; pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; rollback: UpdateDefinition<void, []> };
};

/** Removes a service. */
export declare const dayuRemove: {
  (input: DayuRemoveInput): Promise<RolloutResult>;
  queries: { progress: QueryDefinition<RolloutProgress> };
};

/** Builds and rolls out a web app whose sources are uploaded. */
export declare const acePush: {
  (input: AcePushInput): Promise<BuiltPackage>;
  queries: { progress: QueryDefinition<PushProgress> };
};

/** Runs a command of a web app once. */
export declare const aceCron: {
  (input: AceCronInput): Promise<null>;
};

/** Creates a database. */
export declare const rdsCreate: {
  (input: RdsCreateInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Creates a database from a backup. */
export declare const rdsRestore: {
  (input: RdsRestoreInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Changes the settings of a database. */
export declare const rdsChange: {
  (input: RdsChangeInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Makes a standby the primary. */
export declare const rdsSwitchover: {
  (input: RdsSwitchoverInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Upgrades a database. */
export declare const rdsUpgrade: {
  (input: RdsUpgradeInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Loads a dump into a database. */
export declare const rdsImport: {
  (input: RdsImportInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Writes a dump of a database. */
export declare const rdsExport: {
  (input: RdsExportInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Removes a database. */
export declare const rdsRemove: {
  (input: RdsRemoveInput): Promise<DatabaseResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Creates a guest, or a group of them. */
export declare const ecsCreate: {
  (input: EcsCreateInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Starts a guest. */
export declare const ecsStart: {
  (input: EcsStartInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Stops a guest. */
export declare const ecsStop: {
  (input: EcsStopInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Restarts a guest. */
export declare const ecsRestart: {
  (input: EcsRestartInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Moves a guest to another node. */
export declare const ecsMigrate: {
  (input: EcsMigrateInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Changes the size of a guest. */
export declare const ecsResize: {
  (input: EcsResizeInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Changes the network rules of a guest. */
export declare const ecsRule: {
  (input: EcsRuleInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Takes or removes a snapshot of a guest. */
export declare const ecsSnapshot: {
  (input: EcsSnapshotInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Removes a guest. */
export declare const ecsRemove: {
  (input: EcsRemoveInput): Promise<GuestResult>;
  queries: { progress: QueryDefinition<KeeperProgress> };
};

/** Empties a bucket. */
export declare const ossEmpty: {
  (input: OssEmptyInput): Promise<OssWorkProgress>;
  queries: { progress: QueryDefinition<OssWorkProgress> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Imports objects into a bucket. */
export declare const ossImport: {
  (input: OssImportInput): Promise<OssWorkProgress>;
  queries: { progress: QueryDefinition<OssWorkProgress> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Applies the lifecycle rules of buckets. */
export declare const ossLifecycle: {
  (input: OssLifecycleInput): Promise<OssWorkProgress>;
  queries: { progress: QueryDefinition<OssWorkProgress> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Frees the space of deleted objects. */
export declare const ossCompact: {
  (input: OssCompactInput): Promise<OssWorkProgress>;
  queries: { progress: QueryDefinition<OssWorkProgress> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Replaces missing replicas. */
export declare const panguRepair: {
  (input: PanguRepairInput): Promise<WorkResult>;
  queries: { progress: QueryDefinition<WorkProgress>; plan: QueryDefinition<WorkPlan | null> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Balances the data across the nodes. */
export declare const panguBalance: {
  (input: PanguBalanceInput): Promise<WorkResult>;
  queries: { progress: QueryDefinition<WorkProgress>; plan: QueryDefinition<WorkPlan | null> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Moves all data off some nodes. */
export declare const panguDrain: {
  (input: PanguDrainInput): Promise<WorkResult>;
  queries: { progress: QueryDefinition<WorkProgress>; plan: QueryDefinition<WorkPlan | null> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Adds nodes to the cluster. */
export declare const dayuExpand: {
  (input: DayuExpandInput): Promise<NodesResult>;
  queries: { progress: QueryDefinition<NodesProgress>; plan: QueryDefinition<NodesPlan | null> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]>; abort: UpdateDefinition<void, []> };
};

/** Removes nodes from the cluster. */
export declare const dayuShrink: {
  (input: DayuShrinkInput): Promise<NodesResult>;
  queries: { progress: QueryDefinition<NodesProgress>; plan: QueryDefinition<NodesPlan | null> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]>; abort: UpdateDefinition<void, []> };
};

/** Makes a backup of the cluster. */
export declare const clusterBackup: {
  (input: ClusterBackupInput): Promise<BackupResult>;
  queries: { progress: QueryDefinition<BackupProgress> };
  updates: { pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []>; setRate: UpdateDefinition<void, [perSecond: number | null]> };
};

/** Upgrades the hosts to a release that is uploaded. */
export declare const clusterUpgrade: {
  (input: ClusterUpgradeInput): Promise<UpgradeProgress>;
  queries: { progress: QueryDefinition<UpgradeProgress>; plan: QueryDefinition<UpgradePlan | null> };
  updates: { abort: UpdateDefinition<void, []>; pause: UpdateDefinition<void, []>; resume: UpdateDefinition<void, []> };
};

/** The task of a mirror has no `run`. */
export type AnyJobDocument = JobDocument<Partial<JobTask>>;

export type FuxiJobInput = AnotherRun | AnyJobDocument | JobInSource | PartOfJob | Promotion | Retry;

export type AnotherRun = {
  /** The workflow id of a job that has ended, which runs with the same document, programs and date. */
  runAgain: string;
  /** It is needed if this workflow has the same id. Default: the last run with that id */
  runId?: string;
  /** With `runAgain`: no task is skipped. */
  fresh?: boolean;
  /** It must be that of the job. The gate fills in a member's team. */
  quotaGroup?: string;
  user?: string;
};

export type JobInSource = {
  document: string;
  quotaGroup?: string;
  user?: string;
  parameters?: Record<string, string>;
  priority?: number;
  date?: string;
  trial?: boolean;
  fresh?: boolean | string[];
  rebuild?: string[];
  acceptRows?: string[];
  source: ArchiveSource | GitSource;
  /** Runs only these tasks of the document, as `job submit --select` does: `orders`, `orders+` or `+orders`. */
  select?: string | string[];
};

export type ArchiveSource = {
  /** In place of `git`: a `.tgz`, `.tar.gz` or `.tar` file in Pangu or OSS. */
  archive: string;
  /** The directory of the source in which paths start. Default: its top */
  directory?: string;
  /** Only nodes with these labels fetch it. */
  labels?: Record<string, string>;
};

export type GitSource = {
  /** The URL of a Git repository, with https:// or http://. */
  git: string;
  /** A branch, a tag or the whole hash of a commit. Default: the default branch */
  ref?: string;
  /** The name of a secret with `user:password` or a token for the Git server. */
  login?: string;
  /** The directory of the source in which paths start. Default: its top */
  directory?: string;
  /** Only nodes with these labels fetch it. */
  labels?: Record<string, string>;
};

export type PartOfJob = AnyJobDocument & {
  /** Runs only these tasks of the document, as `job submit --select` does: `orders`, `orders+` or `+orders`. */
  select: string | string[];
};

export type Promotion = {
  /** The workflow id of a trial, whose outputs are published. */
  promote: string;
  /** It is needed if this workflow has the same id. Default: the last run with that id */
  runId?: string;
  /** It must be that of the job. The gate fills in a member's team. */
  quotaGroup?: string;
  user?: string;
};

export type Retry = {
  /** The workflow id of a failed job, which goes on with its unfinished tasks. */
  retry: string;
  /** It is needed if this workflow has the same id. Default: the last run with that id */
  runId?: string;
  /** With `retry`: this task and those after it run again, even if the job has succeeded. */
  from?: string;
  /** It must be that of the job. The gate fills in a member's team. */
  quotaGroup?: string;
  user?: string;
};

export type JobResult = {
  /** The commit or archive that the job was fetched from. */
  source?: {
    git?: string;
    ref?: string;
    commit?: string;
    archive?: string;
    sha256?: string;
    /** The path of the document, the repository or the service, from the top of the source. */
    path: string;
  };
  /** What may make the result wrong, for each task separately. Absent if there is nothing. */
  warnings?: string[];
  outputs: {
    directory: string;
    files: number;
    bytes: number;
    records: number;
  }[];
  tasks: Record<string, TaskProgress>;
  /** `snapshotAtMs`: for the copy of a mirror, the time at which its source had these rows. */
  tables?: {
    table: string;
    partition?: Record<string, string>;
    rows: number;
    snapshotAtMs?: number;
  }[];
  /** The rows of each task that has `result`. */
  values?: Record<string, InstanceValues[]>;
  /** By task: the instances that failed, as `mayFail` allows. */
  failed?: Record<string, FailedInstance[]>;
  /** By task, for `feitian plan`: the packed catalogue of a mirror's source, or a note on why there is none. */
  probes?: Record<string, {
    catalogue?: string;
    notes?: string[];
  }>;
};

export type TaskProgress = {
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
  waitKind?: 'containers' | 'files' | 'image' | 'job' | 'libraries' | 'lock' | 'node' | 'slot';
  /** Containers that are installing libraries, if there are any. */
  installing?: number;
  /** Set if this task is paused individually. */
  paused?: true;
};

export type InstanceValues = Record<string, unknown>;

export type FailedInstance = {
  instance: number;
  /** The first line of its last error. */
  message?: string;
  /** Set if it has an output, which lacks only these rows or files. */
  rejected?: Rejected;
};

export type Rejected = {
  count: number;
  examples: string[];
};

export type JobProgress = {
  name: string;
  /** The local time that the job runs for, if its document uses dates. */
  date?: string;
  /** The jobs and files that are still missing, in the phase `waiting`. */
  waitsFor?: string[];
  /** Set if the job has waited for some seconds, and none of its tasks makes progress. */
  waitKind?: 'containers' | 'files' | 'image' | 'job' | 'libraries' | 'lock' | 'node' | 'slot';
  /** The earlier runs that this job waited for. */
  after?: EarlierRun[];
  phase: 'cancelled' | 'done' | 'failed' | 'planning' | 'publishing' | 'running' | 'waiting';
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
  exports?: {
    to: string;
    isDone: boolean;
  }[];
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
  attempts?: string;
  /** What may make the result wrong, once for each cause, with the tasks that it concerns. Absent if a worker of an earlier release answers. */
  warnings?: string[];
  /** Notes for the user, such as how files were read as tables and what was inferred. Each begins with its task's name. */
  notes?: string[];
  /** The indexes of the `notes` that `warnings` repeats. */
  warningIndexes?: number[];
};

export type EarlierRun = {
  workflowId: string;
  runId: string;
};

export type WarnedChecks = {
  task: string;
  /** The id of the run that has its example rows, if that is an earlier one. */
  ranIn?: string;
};

export type MirroredTable = {
  table: string;
  /** Such as `public.orders`. */
  source: string;
  /** The other fields are set when the table is done. */
  rows?: number;
  addedRows?: number;
  removedRows?: number;
  /** Why all its rows were read. */
  whyWhole?: string;
  key?: string[];
  /** As in `CopyState`. */
  snapshotAtMs?: number;
};

export type BuiltTable = {
  table: string;
  /** Such as `table`, `view`, `seed`, `incremental` or `snapshot`. */
  kind: string;
  /** `skipped`: something before it has failed. `tested`: the task only runs its tests, as for a source. */
  state: 'built' | 'failed' | 'running' | 'skipped' | 'tested' | 'waiting';
  /** How long it took to build. */
  ms?: number;
  /** Absent until a test of it has run. */
  tests?: TestCounts;
  /** The other fields are set when the task is done. A view has no `rows`. */
  rows?: number;
  isChanged?: boolean;
  /** A column whose values a test has found to be unique. */
  key?: string[];
};

export type TestCounts = {
  failed: number;
  passed: number;
  warned: number;
};

export type JobPlan = {
  tasks: Record<string, {
    instances: number;
    after: string[];
    inputBytes: number;
    inputFiles: number;
    program: string;
    resources: Resources;
  }>;
  order: string[];
  outputs: {
    task: string;
    directory: string;
    overwrite: boolean;
    isTree?: true;
  }[];
  /** The SQL tables and partitions that tasks load, if there are any. */
  tables?: {
    task: string;
    table: string;
  }[];
};

export type Resources = {
  cpu: number;
  memoryMiB: number;
  virtual: Record<string, number>;
  /** Each container holds one slot of each of these connections: their limits, by `<quota group>/<name>`. */
  slots?: Record<string, number>;
};

export type Decision = {
  atMs: number;
  task?: string;
  rule: string;
  because: string;
};

export type JobOverview = {
  progress: JobProgress;
  plan?: JobPlan;
  decisions: Decision[];
};

export type JobForecast = Record<string, TaskForecast>;

export type TaskForecast = {
  /** `depends`: it is skipped if its predecessors, which run, give the same bytes as before. */
  outcome: 'depends' | 'runs' | 'skipped';
  because: string;
  keys?: KeyForecast;
  /** The warnings that are known before anything runs, as in a job's `notes`. The first task also has those about the whole job. */
  warnings?: string[];
};

export type KeyForecast = {
  /** `all`: no result of its program is kept. `unknown`: that depends on a task that has to run first. */
  runs: 'all' | 'changed' | 'unknown';
  /** Set if its input is there, and small. With `isUpperBound`, a failed run has results for some of the called keys. */
  counts?: {
    all: number;
    called: number;
    isUpperBound?: true;
  };
  /** Otherwise, if all keys run: the rows of its input, and the keys of its last run. */
  rows?: number;
  lastKeys?: number;
};

export type FuxiDiffInput = {
  /** The job's workflow id. */
  job: string;
  /** Default: its last run */
  runId?: string;
  quotaGroup?: string;
  user?: string;
  /** An undo changes nothing, but has its result or failure. A diff compares nothing, but fails if the trial is outdated. */
  preview?: boolean;
  /** For a diff: the workflow id of an earlier trial, whose outputs count in place of the published ones. */
  against?: string;
};

export type TrialDiff = {
  outputs: OutputDiff[];
  notes: string[];
  /** Those of the `notes` that are warnings of a trial. */
  warnings?: string[];
};

export type OutputDiff = {
  /** A table, directory or prefix. */
  name: string;
  isNew: boolean;
  /** Set if either side is a view, whose rows are not compared. `view` alone means that it is new, or has the same query. */
  view?: 'has another query' | 'view' | 'was a table' | 'was a view';
  /** The columns that differ, with their types. */
  columns: {
    name: string;
    before?: string;
    after?: string;
  }[];
  /** Without it, a changed row counts as removed and added. */
  key?: string[];
  /** Absent if the output is no table. Only the columns that both sides have are compared. */
  rows?: Changes;
  /** Absent for a SQL table. */
  files?: Changes;
};

export type Changes = {
  added: {
    count: number;
    examples: string[];
  };
  changed: {
    count: number;
    examples: string[];
  };
  removed: {
    count: number;
    examples: string[];
  };
};

export type FuxiUndoInput = {
  /** The job's workflow id. */
  job: string;
  /** Default: its last run */
  runId?: string;
  quotaGroup?: string;
  user?: string;
  /** An undo changes nothing, but has its result or failure. A diff compares nothing, but fails if the trial is outdated. */
  preview?: boolean;
  /** Also undoes the later runs of the same job that have replaced its outputs. */
  andLater?: boolean;
};

export type UndoResult = {
  job: string;
  runId: string;
  isPreview: boolean;
  publishedAtMs: number;
  /** `from` is the job whose output is there again, if lineage knows one. */
  outputs: {
    name: string;
    from?: string;
  }[];
  cursors: number;
  laterRuns: number;
  /** Their workflow ids. Absent in the results of earlier versions. */
  laterJobs?: string[];
  /** What can't be taken back, such as exports. */
  notUndone: string[];
};

export type FuxiBackfillInput = {
  /** All of these run. They start in this order, unless one depends on another. */
  dates?: string[];
  /** In place of `dates`, these four choose periods as the options of `job backfill` do. That makes the backfill a *repair*. */
  only?: ('failed' | 'missing' | 'stale' | 'unknown')[];
  downstream?: boolean;
  from?: string;
  to?: string;
  /** Maximum number of jobs that run concurrently. */
  atOnce?: number;
  job: AnyJobDocument;
};

export type BackfillProgress = {
  startedAtMs: number;
  dates: number;
  done: number;
  /** Workflow ids of the running jobs. */
  running: string[];
  failed: string[];
  isPlanning?: true;
  /** Those of the plan. */
  notes?: string[];
  warnings?: string[];
};

export type FuxiBackfillPlanInput = FuxiBackfillInput;

export type BackfillPlan = {
  /** The documents of the other jobs that run. */
  jobs: {
    document: {
      name: string;
      [name: string]: unknown;
    };
    memo: Record<string, unknown>;
  }[];
  runs: PlannedRun[];
  /** Messages about periods that are left out, and about runs with a risk. */
  notes: string[];
  /** Those of the notes that say why a result may be wrong. They come first. */
  warnings?: string[];
};

export type PlannedRun = {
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
};

export type FuxiRepairInput = {
  jobs: {
    document: {
      name: string;
      [name: string]: unknown;
    };
    memo?: Record<string, unknown>;
  }[];
  /** `job` is the name of a document. The other fields are as in `PlannedRun`. */
  runs: {
    job: string;
    date: string;
    after?: number[];
    behind?: number[];
    keepsRows?: string;
    checksSteps?: boolean;
    without?: string[];
    supersedes?: Record<string, string>[];
  }[];
  notes?: string[];
  atOnce?: number;
};

export type FuxiApplyInput = ListedJobs | RepositoryInSource;

export type ListedJobs = {
  /** Decides who may start and see the workflow, and is the default of the jobs. The activities check the rights on each job. */
  quotaGroup?: string;
  user?: string;
  /** With it, the repository's schedules that `jobs` lacks are removed. */
  repository?: {
    name: string;
    quotaGroup?: string;
    /** Absent outside Git. */
    commit?: string;
    committedAtMs?: number;
    /** The files differ from those of the commit. */
    isDirty?: true;
  };
  /** Commits before that of `repository`. If the applied one is among them, their times need no comparison. */
  ancestors?: string[];
  /** That of a plan. The apply fails with `PlanOutdated` if the schedules have changed since. */
  state?: string;
  /** Applies an older commit too, and saves the unchanged schedules, which then run with the caller's key. */
  force?: boolean;
  /** Reruns the stale periods of the repository afterwards. */
  repair?: boolean;
  jobs: AnyJobDocument[];
};

export type RepositoryInSource = {
  /** Decides who may start and see the workflow, and is the default of the jobs. The activities check the rights on each job. */
  quotaGroup?: string;
  user?: string;
  /** That of a plan. The apply fails with `PlanOutdated` if the schedules have changed since. */
  state?: string;
  /** Applies an older commit too, and saves the unchanged schedules, which then run with the caller's key. */
  force?: boolean;
  /** Reruns the stale periods of the repository afterwards. */
  repair?: boolean;
  source: ArchiveSource | GitSource;
};

export type ApplyResult = {
  /** The commit or archive that the repository was fetched from. */
  source?: {
    git?: string;
    ref?: string;
    commit?: string;
    archive?: string;
    sha256?: string;
    /** The path of the document, the repository or the service, from the top of the source. */
    path: string;
  };
  jobs: JobChange[];
  notes: string[];
  /** The workflow that reruns the stale periods. It outlives the apply. */
  repairId?: string;
};

export type JobChange = {
  job: string;
  /** `adopted`: only its schedule's owner changes. `saved`: only its commit or key does. */
  kind: 'adopted' | 'changed' | 'new' | 'removed' | 'renamed' | 'saved' | 'unchanged';
  /** The name whose days it takes over. */
  from?: string;
  /** Such as `task totals` and `schedule`. */
  parts: string[];
  isPipeline?: true;
};

export type FuxiApplyPlanInput = FuxiApplyInput;

export type ApplyPlan = {
  /** The commit or archive that the repository was fetched from. */
  source?: {
    git?: string;
    ref?: string;
    commit?: string;
    archive?: string;
    sha256?: string;
    /** The path of the document, the repository or the service, from the top of the source. */
    path: string;
  };
  jobs: JobChange[];
  problems: PlanProblem[];
  columns: {
    table: string;
    job: string;
    columns: {
      name: string;
      before?: string;
      after?: string;
    }[];
  }[];
  /** What the changed jobs have stale afterwards. With `repair`, also the other jobs. */
  stale: StaleJob[];
  /** The new and changed jobs and those after them, in topological order. */
  affected: AffectedJob[];
  /** Absent if a worker of an earlier release has made the plan. */
  unchangedMirrors?: UnchangedMirror[];
  /** The revisions that the repository's schedules have now. */
  applied: {
    name: string;
    quotaGroup: string;
    /** Absent outside Git. */
    commit?: string;
    committedAtMs?: number;
    /** The files differ from those of the commit. */
    isDirty?: true;
  }[];
  /** A hash of the schedules that an apply replaces or removes. */
  state: string;
};

export type PlanProblem = {
  /** `unchecked` names what only a run can tell. */
  level: 'error' | 'unchecked' | 'warning';
  /** An apply without a repository refuses only the errors with a cause, and warns of the others. */
  cause?: 'harm' | 'invalid' | 'rights';
  job?: string;
  /** The field of the job's document. */
  path?: string;
  /** The line within the query of that field. */
  queryLine?: number;
  message: string;
};

export type StaleJob = {
  job: string;
  periods: string[];
  /** The periods whose last run has failed, and left stale outputs. */
  failed: string[];
  /** Tables and directories. */
  outputs: string[];
  reasons: string[];
};

export type AffectedJob = {
  job: string;
  /** The other affected jobs that it reads or waits for. */
  after: string[];
  /** The date of its latest successful run. */
  lastDate?: string;
  /** Its inputs that several of those write. */
  sharedInputs: string[];
};

export type UnchangedMirror = {
  job: string;
  task: string;
  /** An affected job reads a copy that is missing, or whose source has other columns by now. */
  isOutdated: boolean;
};

export type FuxiTryInput = ListedJobsToTry | RepositoryToTry;

export type ListedJobsToTry = {
  /** Decides who may start and see the workflow, and is the default of the jobs. The activities check the rights on each job. */
  quotaGroup?: string;
  user?: string;
  /** Commits before that of `repository`. If the applied one is among them, their times need no comparison. */
  ancestors?: string[];
  repository: {
    name: string;
    quotaGroup?: string;
    /** Absent outside Git. */
    commit?: string;
    committedAtMs?: number;
    /** The files differ from those of the commit. */
    isDirty?: true;
  };
  /** The date of all trials. Default: that of the last successful run */
  date?: string;
  jobs: AnyJobDocument[];
};

export type RepositoryToTry = {
  /** Decides who may start and see the workflow, and is the default of the jobs. The activities check the rights on each job. */
  quotaGroup?: string;
  user?: string;
  /** The date of all trials. Default: that of the last successful run */
  date?: string;
  source: ArchiveSource | GitSource;
};

export type TryResult = {
  /** The commit or archive that the repository was fetched from. */
  source?: {
    git?: string;
    ref?: string;
    commit?: string;
    archive?: string;
    sha256?: string;
    /** The path of the document, the repository or the service, from the top of the source. */
    path: string;
  };
  trials: Trial[];
  diff: TrialDiff;
};

export type Trial = {
  job: string;
  outcome: 'failed' | 'not tried' | 'succeeded';
  reason?: string;
  date?: string;
  /** Its workflow id. */
  id?: string;
  runId?: string;
  /** The trial of the applied document, with which it is compared. */
  baseline?: Trial;
  /** The mirrors of the job that have run alone, so that other trials can read them. */
  mirrors?: string[];
};

export type TryProgress = {
  /** The jobs that it has started, in that order. `what` is such as `the applied code of sales`. */
  started: {
    what: string;
    id: string;
  }[];
  /** The commit or archive that the repository was fetched from. */
  source?: {
    git?: string;
    ref?: string;
    commit?: string;
    archive?: string;
    sha256?: string;
    /** The path of the document, the repository or the service, from the top of the source. */
    path: string;
  };
  trials: Trial[];
  diff: TrialDiff;
};

export type FuxiStatesInput = {
  /** What a file, directory, table or partition was made from, what was made of it, and whether it is stale. */
  lineage?: {
    /** `/a/b` for a directory, `oss://bucket/a/b` for a prefix, or the name of a SQL table. */
    location: string;
    /** The values of the partition columns. Absent for a whole table. */
    partition?: Record<string, string>;
  };
  /** The state of each period of a job. */
  days?: {
    job: string;
    /** Default: that of the job's schedule, or else `team`, or else that of its latest run */
    group?: string;
    /** Parameters that take the place of the schedule's. */
    set?: Record<string, string>;
    /** Each is a day, or a day with a time. Default: the job's lifetime */
    from?: string;
    to?: string;
    /** The `next` of the previous reply. */
    startAt?: string;
  };
  /** Whether the scheduled jobs and their tables are on time, and why not. */
  statuses?: {
    /** Each filter leaves out the others. An empty list means none. Default: all */
    jobs?: string[];
    tables?: string[];
    states?: ('failing' | 'late' | 'onTime' | 'paused' | 'stale' | 'waiting')[];
  };
  /** The caller needs a right on it. The gate fills in a member's team. */
  quotaGroup?: string;
  /** Only this user and the administrator may see the workflow. The gate fills it in. */
  user?: string;
};

export type StatesAnswer = {
  lineage?: LineageAnswer;
  days?: JobDays;
  statuses?: {
    /** Each list is in the order of `STATES`, and then by name. It has at most `STATUSES_MAX` entries. */
    jobs: {
      name: string;
      quotaGroup: string;
      state: 'failing' | 'late' | 'onTime' | 'paused' | 'stale' | 'waiting';
      sinceMs: number;
      /** Absent in the state `onTime`. */
      cause?: {
        kind: 'changed' | 'failed' | 'notStarted' | 'paused' | 'running' | 'waits';
        /** The job where the trouble begins. Absent if the caller may not see it. */
        job?: {
          name: string;
          quotaGroup: string;
        };
        /** A clause about that job, such as `its run for 2026-01-31 has failed`. */
        text: string;
        /** Such as the error of the run. */
        detail?: string;
        /** The date of the run that is meant, or that is missing. */
        date?: string;
        run?: {
          workflowId: string;
          runId: string;
        };
        /** For a stale job: its stale periods, with the first and the last date. Inherited ones are stale only because their inputs are. */
        periods?: {
          count: number;
          first: string;
          last: string;
          areInherited: boolean;
        };
      };
      isScheduled: boolean;
      /** The problems that it has had since its last success. */
      unresolved: ('failing' | 'late')[];
    }[];
    tables: {
      state: 'failing' | 'late' | 'onTime' | 'paused' | 'stale' | 'waiting';
      sinceMs: number;
      /** Absent in the state `onTime`. */
      cause?: {
        kind: 'changed' | 'failed' | 'notStarted' | 'paused' | 'running' | 'waits';
        /** The job where the trouble begins. Absent if the caller may not see it. */
        job?: {
          name: string;
          quotaGroup: string;
        };
        /** A clause about that job, such as `its run for 2026-01-31 has failed`. */
        text: string;
        /** Such as the error of the run. */
        detail?: string;
        /** The date of the run that is meant, or that is missing. */
        date?: string;
        run?: {
          workflowId: string;
          runId: string;
        };
        /** For a stale job: its stale periods, with the first and the last date. Inherited ones are stale only because their inputs are. */
        periods?: {
          count: number;
          first: string;
          last: string;
          areInherited: boolean;
        };
      };
      name: string;
      /** The job that has last published it. */
      job: {
        name: string;
        quotaGroup: string;
      };
      publishedAtMs: number;
      /** When its rows last changed. A run that is skipped publishes the same ones. */
      changedAtMs?: number;
      rows: number;
      /** Those of its task's last run, which may have failed. */
      checks?: {
        passed: number;
        warned: number;
        failed: number;
      };
      /** For a mirror's copy: the instant at which its source had exactly these rows. */
      snapshotAtMs?: number;
    }[];
    omitted: {
      jobs: number;
      tables: number;
    };
    /** Absent before the first evaluation. */
    evaluatedAtMs?: number;
    /** All jobs and tables have been checked for staleness since. Absent while some have not. */
    staleCheckedAtMs?: number;
    /** Set if Shennong has not been able to evaluate the states for a while. */
    problem?: string;
  };
};

export type LineageAnswer = {
  /** The outputs at, above or below the target. */
  records: RecordWithInputs[];
  /** The outputs that those were made from, directly or not. */
  upstream: RecordWithInputs[];
  /** The outputs that were made directly from the target. */
  downstream: CheckedRecord[];
  /** Why the schedules could not be read. The states are then about data alone. */
  scheduleProblem?: string;
  /** For a table that a job has published. */
  status?: {
    state: 'failing' | 'late' | 'onTime' | 'paused' | 'stale' | 'waiting';
    sinceMs: number;
    /** Absent in the state `onTime`. */
    cause?: {
      kind: 'changed' | 'failed' | 'notStarted' | 'paused' | 'running' | 'waits';
      /** The job where the trouble begins. Absent if the caller may not see it. */
      job?: {
        name: string;
        quotaGroup: string;
      };
      /** A clause about that job, such as `its run for 2026-01-31 has failed`. */
      text: string;
      /** Such as the error of the run. */
      detail?: string;
      /** The date of the run that is meant, or that is missing. */
      date?: string;
      run?: {
        workflowId: string;
        runId: string;
      };
      /** For a stale job: its stale periods, with the first and the last date. Inherited ones are stale only because their inputs are. */
      periods?: {
        count: number;
        first: string;
        last: string;
        areInherited: boolean;
      };
    };
    name: string;
    /** The job that has last published it. */
    job: {
      name: string;
      quotaGroup: string;
    };
    publishedAtMs: number;
    /** When its rows last changed. A run that is skipped publishes the same ones. */
    changedAtMs?: number;
    rows: number;
    /** Those of its task's last run, which may have failed. */
    checks?: {
      passed: number;
      warned: number;
      failed: number;
    };
    /** For a mirror's copy: the instant at which its source had exactly these rows. */
    snapshotAtMs?: number;
  };
  /** The records beyond `LISTED_MAX`: the oldest ones, and those furthest upstream. */
  omitted: number;
  withheld: number;
};

export type RecordWithInputs = CheckedRecord & {
  inputs: {
    /** The file pattern or the SQL table. Absent if the caller may not read it. */
    source?: string;
    /** The number of files, or of a table's partitions. */
    files: number;
    /** A hash of the names and versions of the files, as they were read. */
    version: string;
    /** The recorded outputs among these files. */
    outputs: {
      /** `/a/b` for a directory, `oss://bucket/a/b` for a prefix, or the name of a SQL table. */
      location: string;
      /** The values of the partition columns. Absent for a whole table. */
      partition?: Record<string, string>;
    }[];
  }[];
  /** The outputs of the same job that it is directly made from. Their inputs are among its own. */
  madeFrom?: {
    /** `/a/b` for a directory, `oss://bucket/a/b` for a prefix, or the name of a SQL table. */
    location: string;
    /** The values of the partition columns. Absent for a whole table. */
    partition?: Record<string, string>;
  }[];
  /** For the copy of a mirror: the time at which its source had its present rows. Absent after an edit, and if it is unknown. */
  snapshotAtMs?: number;
};

export type CheckedRecord = {
  job: string;
  quotaGroup: string;
  workflowId: string;
  runId: string;
  /** The run of the pipeline's workflow, if the job is a step of one. */
  parentRunId?: string;
  /** `date`, `period`, `isDated` and `parameters` are as in Shennong's record of the run. */
  date: string;
  period: string;
  isDated: boolean;
  parameters: Record<string, string>;
  output: {
    /** `/a/b` for a directory, `oss://bucket/a/b` for a prefix, or the name of a SQL table. */
    location: string;
    /** The values of the partition columns. Absent for a whole table. */
    partition?: Record<string, string>;
  };
  /** A hash of the names and versions of the output's files, as they were published. */
  version: string;
  publishedAtMs: number;
  task: string;
  /** How the run has written the output. The records of releases before 0.5 lack it. */
  mode?: 'append' | 'copy' | 'merge' | 'replace';
  /** The columns by which a merge or a copy has matched rows. */
  key?: string[];
  description?: string;
  /** The versions of the programs of the task and of its ancestors, by task. `lineage --json` shows them, so they have names for keys. */
  programs: Record<string, Record<string, string>>;
  freshness: 'fresh' | 'stale' | 'unknown';
  reasons: {
    kind: 'inputChanged' | 'inputGone' | 'inputNew' | 'inputStale' | 'inputUnknown' | 'outputChanged' | 'outputGone' | 'programChanged' | 'untracked' | 'unversioned';
    /** The file, table or output that the reason is about; for `untracked` and `programChanged`, a sentence. Absent if the caller may not read it. */
    subject?: string;
    /** How many further files of the same input have this reason, but are not listed. */
    more?: number;
    /** Rows of the input were removed, and not by a job. `certain`: the run's days, or a whole partition or directory, are gone. */
    deletion?: 'certain' | 'possible';
  }[];
  /** The outputs of the run that it has also read. Another run would apply its change to them once more. */
  ownInputs?: {
    /** `/a/b` for a directory, `oss://bucket/a/b` for a prefix, or the name of a SQL table. */
    location: string;
    /** The values of the partition columns. Absent for a whole table. */
    partition?: Record<string, string>;
  }[];
  /** Another job has made one of its inputs from the output of this run, or of a later period. */
  isFedBack?: true;
  /** It is a copy that its mirror no longer keeps. */
  isAbandoned?: true;
  /** Its table is late (services/repair/core/late-records.ts). `freshness` only compares it with its inputs. */
  isLate?: true;
  /** It has rows of earlier merges, whose inputs are not recorded. */
  hasEarlierRows?: true;
};

export type JobDays = {
  job: string;
  quotaGroup: string;
  parameters: Record<string, string>;
  isScheduled: boolean;
  /** `id` is the workflow id of the run that determines the period's state. */
  periods: {
    /** A prefix of `date`, such as `2026-01-31`. */
    period: string;
    /** The date that a new run gets. */
    date: string;
    state: 'done' | 'failed' | 'missing' | 'running' | 'stale' | 'unknown';
    reasons: string[];
    /** Some run has succeeded, although a later one decides the state. */
    hasSucceeded?: true;
    /** It is done because `run`, which is for a later period, has brought its data. */
    isMadeUp?: true;
    /** It is stale only because one of its inputs is. */
    isInherited?: true;
    id?: string;
  }[];
  /** The first period that this answer leaves out. Ask again with it as `startAt`. */
  next?: string;
};

export type OdpsQueryInput = {
  sql: string;
  /** For filtering in the Web UI. */
  user?: string;
  /** As in a job document. */
  quotaGroup?: string;
  priority?: number;
  /** Memory per instance. DuckDB gets half of it, and spills the rest to disk. */
  memoryMiB?: number;
  /** A Pangu directory or an OSS prefix that receives the result files. */
  destination: string;
  format?: 'csv' | 'json' | 'parquet';
  overwrite?: boolean;
};

export type QueryProgress = {
  phase: 'cancelled' | 'done' | 'failed' | 'planning' | 'running';
  sql: string;
  /** Notices: which parts run in a single instance and why, and how files are read. */
  notes: string[];
  /** The workflow `fuxiJob` that runs the stages. */
  job?: {
    workflowId: string;
    runId: string;
  };
};

export type OdpsPurgeInput = {
  table: string;
  /** Also purges all that jobs have made from the table. */
  downstream?: boolean;
  /** Only returns the plan. */
  preview?: boolean;
  quotaGroup?: string;
  user?: string;
};

export type PurgeResult = {
  isPreview: boolean;
  table: string;
  /** `rewrittenBytes`: the current files with deleted rows or dropped columns. A missing table was dropped, renamed or never published. */
  tables: {
    name: string;
    isMissing?: boolean;
    pastVersions: number;
    deletedRows: number;
    rewrittenBytes: number;
  }[];
  /** The directories and prefixes whose replaced content goes. */
  paths: string[];
  /** The jobs that lose their kept outputs, failed runs, trials and examples of failed checks. */
  jobs: PurgedJob[];
  trials: number;
  /** The number of runs that can't be undone afterwards. */
  undos: number;
  /** What may still have the erased values. */
  notReached: string[];
};

export type PurgedJob = {
  job: string;
  quotaGroup: string;
};

export type DayuRolloutInput = RolloutOfSource | RolloutOfVersion;

export type RolloutOfSource = {
  application: string;
  user?: string;
  /** The nodes that should run this version; others are not changed. Default: those that run the application now, or all nodes if none does. */
  targets?: {
    nodes?: string[];
    racks?: string[];
  };
  /** Changes how many instances of these roles the cluster runs, also in later rollouts. Default: as before, or as the release says. */
  instances?: Record<string, number>;
  /** Starts as many instances as fit now, and the rest when capacity frees up. Default: nothing changes unless all fit. */
  partly?: true;
  /** A version of the configuration. Default: the newest. */
  configuration?: number;
  /** Whether to also restart the instances on nodes that already run this version. */
  restart?: boolean;
  /** Stops all instances but keeps the placements; the next rollout starts them again. `version` is the running version. */
  stop?: true;
  /** Number of nodes in the first wave; 0 for no canary. */
  canary?: number;
  /** Number of nodes in each later wave, or a percentage of all targets. All nodes of a wave are in one rack. */
  waveSize?: string | number;
  /** At most this many target nodes may be without a healthy instance at the same time. */
  maxUnavailable?: string | number;
  gate?: {
    /** An instance that is not healthy after this time has failed. */
    healthyWithinMs?: number;
    /** After each wave, all its instances must stay healthy for this long. */
    bakeMs?: number;
    /** Health-check path, which new instances must answer with 200 to 299. `none`: responses are not evaluated. Default: `/` must not answer 5xx. */
    health?: string;
  };
  /** Percentages of traffic that the canary gets in turn, each for `gate.bakeMs`; afterwards, and by default, it gets as much as any instance. */
  traffic?: string[];
  /** TCP ports that the routers forward to a role; they persist across rollouts. Null closes one. Default: unchanged. */
  routerPorts?: Record<string, number | null>;
  /** After the canary, wait for the update `approve`. */
  approval?: boolean;
  /** What happens when a gate fails: `rollback` starts at once, `pause` waits for a person to decide. */
  onFailure?: 'pause' | 'rollback';
  source: ArchiveSource | GitSource;
};

export type RolloutOfVersion = {
  application: string;
  /** A registered version. */
  version: string;
  user?: string;
  /** The nodes that should run this version; others are not changed. Default: those that run the application now, or all nodes if none does. */
  targets?: {
    nodes?: string[];
    racks?: string[];
  };
  /** Changes how many instances of these roles the cluster runs, also in later rollouts. Default: as before, or as the release says. */
  instances?: Record<string, number>;
  /** Starts as many instances as fit now, and the rest when capacity frees up. Default: nothing changes unless all fit. */
  partly?: true;
  /** A version of the configuration. Default: the newest. */
  configuration?: number;
  /** Whether to also restart the instances on nodes that already run this version. */
  restart?: boolean;
  /** Stops all instances but keeps the placements; the next rollout starts them again. `version` is the running version. */
  stop?: true;
  /** Number of nodes in the first wave; 0 for no canary. */
  canary?: number;
  /** Number of nodes in each later wave, or a percentage of all targets. All nodes of a wave are in one rack. */
  waveSize?: string | number;
  /** At most this many target nodes may be without a healthy instance at the same time. */
  maxUnavailable?: string | number;
  gate?: {
    /** An instance that is not healthy after this time has failed. */
    healthyWithinMs?: number;
    /** After each wave, all its instances must stay healthy for this long. */
    bakeMs?: number;
    /** Health-check path, which new instances must answer with 200 to 299. `none`: responses are not evaluated. Default: `/` must not answer 5xx. */
    health?: string;
  };
  /** Percentages of traffic that the canary gets in turn, each for `gate.bakeMs`; afterwards, and by default, it gets as much as any instance. */
  traffic?: string[];
  /** TCP ports that the routers forward to a role; they persist across rollouts. Null closes one. Default: unchanged. */
  routerPorts?: Record<string, number | null>;
  /** After the canary, wait for the update `approve`. */
  approval?: boolean;
  /** What happens when a gate fails: `rollback` starts at once, `pause` waits for a person to decide. */
  onFailure?: 'pause' | 'rollback';
};

export type RolloutResult = {
  outcome: 'aborted' | 'done' | 'removed' | 'rolledBack' | 'unchanged';
  nodes: Record<string, string>;
  reason?: string;
  /** For a rollout of a source: the version that it has registered, and the commit or archive. */
  version?: string;
  source?: {
    git?: string;
    ref?: string;
    commit?: string;
    archive?: string;
    sha256?: string;
    /** The path of the document, the repository or the service, from the top of the source. */
    path: string;
  };
};

export type RolloutProgress = {
  application: string;
  version: string;
  phase: 'aborted' | 'baking' | 'done' | 'failed' | 'paused' | 'planning' | 'removed' | 'rolledBack' | 'rolling' | 'rollingBack' | 'unchanged' | 'waiting';
  /** The current wave, starting at 1; 0 before the first. */
  wave: number;
  waves: number;
  /** The share of the requests that the new version gets, such as `10%`, if it is limited. */
  traffic?: string;
  nodes: Record<string, {
    state: 'deploying' | 'failed' | 'healthy' | 'pending' | 'removed' | 'removing' | 'rolledBack' | 'rollingBack';
    from?: string;
    to: string;
    wave: number;
    message?: string;
  }>;
  /** Why the rollout stopped or was rolled back. */
  reason?: string;
  startedAtMs: number;
  finishedAtMs?: number;
};

export type RolloutPlan = {
  application: string;
  version: string;
  waves: {
    kind: 'canary' | 'wave';
    rack: string;
    steps: {
      node: string;
      from?: string;
      to: string;
    }[];
    because: string;
  }[];
  /** Targets that already run this version. */
  unchanged: string[];
  /** Nodes that are down, whose instances start elsewhere. */
  lost?: string[];
  maxUnavailable: number;
};

export type DayuRemoveInput = {
  application: string;
  user?: string;
};

export type AcePushInput = {
  cluster: string;
  app: string;
  version: string;
  user?: string;
  /** Path in Pangu of the archive with the sources and the build script. */
  sources: string;
  /** The `dayu.json` of the new version. */
  descriptor: Record<string, unknown>;
  /** The `release` command of the Procfile. */
  release?: string;
  /** Input of the rollout workflow. The children of a push have the cluster's rights, with which no source may be fetched. */
  rollout: Record<string, unknown>;
  /** Signature that proves who pushes. Required in clusters with keys. */
  pusher?: {
    token: string;
    proof: string;
    expires: number;
  };
};

export type BuiltPackage = {
  digest: string;
  bytes: number;
};

export type PushProgress = {
  phase: 'building' | 'cancelled' | 'deploying' | 'done' | 'failed' | 'releasing';
  /** The steps that have started, in order. */
  steps: PushStep[];
  /** Set once the build has ended. */
  built?: BuiltPackage;
};

export type PushStep = {
  kind: 'build' | 'release' | 'rollout';
  workflowId: string;
  runId: string;
};

export type AceCronInput = {
  cluster: string;
  application: string;
  /** The program and its arguments. */
  command: string[];
  user?: string;
};

export type RdsCreateInput = {
  instances?: number;
  cpu?: number;
  memoryMiB?: number;
  diskBytes?: number;
  /** Whether clients connect through PgBouncer, with transaction pooling. */
  pool?: boolean;
  /** Retention period for point-in-time restores. */
  keepMs?: number;
  database: string;
  user?: string;
  /** Router port for the primary; the next port is for reads. Default: a free port */
  port?: number;
  /** Where backups are stored: an absolute directory, or an S3 URL. Default: in Pangu */
  backups?: string;
  version?: number;
  /** The default sort order of text. Default: by code point */
  locale?: string;
  parameters?: Record<string, string>;
};

export type DatabaseResult = {
  database: string;
  summary: string;
};

export type KeeperProgress = {
  phase: 'cancelled' | 'done' | 'failed' | 'running';
  /** Descriptions of the steps so far. The last one is in progress. */
  steps: string[];
  startedAtMs: number;
  finishedAtMs?: number;
};

export type RdsRestoreInput = {
  instances?: number;
  cpu?: number;
  memoryMiB?: number;
  diskBytes?: number;
  /** Whether clients connect through PgBouncer, with transaction pooling. */
  pool?: boolean;
  /** Retention period for point-in-time restores. */
  keepMs?: number;
  database: string;
  user?: string;
  /** Router port for the primary; the next port is for reads. Default: a free port */
  port?: number;
  /** Where backups are stored: an absolute directory, or an S3 URL. Default: in Pangu */
  backups?: string;
  /** The name or id of a database, which may have been removed. */
  from: string;
  to: string;
};

export type RdsChangeInput = {
  instances?: number;
  cpu?: number;
  memoryMiB?: number;
  diskBytes?: number;
  /** Whether clients connect through PgBouncer, with transaction pooling. */
  pool?: boolean;
  /** Retention period for point-in-time restores. */
  keepMs?: number;
  database: string;
  user?: string;
  /** Null resets a parameter to its default. */
  parameters?: Record<string, string | null>;
  /** Null removes a user. */
  users?: Record<string, 'read' | 'replication' | 'write' | null>;
  newPasswords?: string[];
  /** Installs these on all nodes, and creates them in the database. */
  extensions?: string[];
  /** Moves the instances on these nodes to other nodes. */
  leave?: string[];
  /** Restarts all instances, one after the other. */
  restart?: boolean;
  /** Makes a base backup now, and test-restores it. */
  backUp?: boolean;
};

export type RdsSwitchoverInput = {
  database: string;
  user?: string;
  to?: string;
};

export type RdsUpgradeInput = {
  database: string;
  user?: string;
  version?: number;
};

export type RdsImportInput = {
  database: string;
  user?: string;
  source: {
    file: string;
  } | {
    sealedUrl: string;
  };
};

export type RdsExportInput = {
  database: string;
  user?: string;
  file: string;
};

export type RdsRemoveInput = {
  database: string;
  user?: string;
  force?: boolean;
};

export type EcsCreateInput = {
  cpu?: number;
  memoryMiB?: number;
  diskBytes?: number;
  machine: string;
  user?: string;
  image?: string;
  from?: {
    machine: string;
    snapshot?: string;
  };
  /** Default: the best kind that a node can run */
  kind?: 'container' | 'vm';
  keys?: string[];
  /** Creates a group of this many guests, named `<machine>-1` and so on. */
  count?: number;
  quotaGroup?: string;
};

export type GuestResult = {
  machine: string;
  summary: string;
  /** The name of a new snapshot. */
  snapshot?: string;
};

export type EcsStartInput = {
  machine: string;
  user?: string;
};

export type EcsStopInput = {
  machine: string;
  user?: string;
  force?: boolean;
};

export type EcsRestartInput = EcsStopInput;

export type EcsMigrateInput = {
  machine: string;
  user?: string;
  to?: string;
  restart?: boolean;
};

export type EcsResizeInput = {
  cpu?: number;
  memoryMiB?: number;
  diskBytes?: number;
  machine: string;
  user?: string;
  restart?: boolean;
};

export type EcsRuleInput = {
  machine: string;
  user?: string;
  allow: boolean;
  port: number;
  from?: string;
  to?: string;
  /** Only with `from: "outside"`. Default: a free port */
  routerPort?: number;
};

export type EcsSnapshotInput = {
  machine: string;
  user?: string;
  snapshot?: string;
  remove?: boolean;
};

export type EcsRemoveInput = EcsStopInput;

export type OssEmptyInput = {
  user?: string;
  objectsPerSecond?: number;
  /** The bucket to empty or to import into. For `lifecycle`: restricts the work to this bucket. */
  bucket?: string;
  /** After emptying, also remove the bucket. */
  removeBucket?: boolean;
  /** For `import`: the source. */
  from?: {
    endpoint: string;
    region?: string;
    bucket: string;
    prefix?: string;
    /** The access key and secret, encrypted by `feitian oss import`. Without them, requests are not signed. */
    credentials?: string;
  };
};

export type OssWorkProgress = {
  kind: 'compact' | 'empty' | 'import' | 'lifecycle';
  phase: 'cancelled' | 'done' | 'failed' | 'paused' | 'running';
  objects: number;
  bytes: number;
  objectsPerSecond: number | null;
  message: string;
  startedAtMs: number;
  finishedAtMs?: number;
};

export type OssImportInput = OssEmptyInput;

export type OssLifecycleInput = OssEmptyInput;

export type OssCompactInput = OssEmptyInput;

export type PanguRepairInput = {
  user?: string;
  /** Default: the cluster's `repairBytesPerSecond`, or with `automatic` its `balanceBytesPerSecond` */
  bytesPerSecond?: number;
  /** For a balance: only bring the nodes within the cluster's threshold, and end early for a repair, an upgrade or other work on the nodes. */
  automatic?: boolean;
  nodes?: string[];
};

export type WorkResult = {
  /** `incomplete`: the rest cannot be done now; see `message`. */
  outcome: 'done' | 'incomplete';
  replicas: number;
  bytes: number;
  replicasLeft: number;
  bytesLeft: number;
  message: string;
  /** Why an automatic balance ended early. A later one does the rest. */
  obstacle?: 'nodeAway' | 'off' | 'otherWork' | 'planOutdated' | 'repair' | 'upgrade';
};

export type WorkProgress = {
  kind: 'balance' | 'drain' | 'repair';
  phase: 'cancelled' | 'done' | 'failed' | 'incomplete' | 'paused' | 'planning' | 'running';
  replicas: number;
  bytes: number;
  replicasLeft: number;
  bytesLeft: number;
  /** Null: the cluster's `repairBytesPerSecond`, or for an automatic balance its `balanceBytesPerSecond`. */
  bytesPerSecond: number | null;
  /** What the workflow is waiting for, or why it ended. */
  message: string;
  /** By node: the replicas moved off it (drain), or onto it (balance). */
  nodes?: Record<string, NodeMoves>;
  startedAtMs: number;
  finishedAtMs?: number;
};

export type NodeMoves = {
  replicas: number;
  bytes: number;
  /** An estimate of what remains to be moved. */
  replicasLeft: number;
  bytesLeft: number;
  /** What the node is waiting for; empty if nothing. */
  waiting: string;
};

export type WorkPlan = {
  kind: 'balance' | 'drain' | 'repair';
  /** Replicas to copy, as far as known in advance. */
  replicas: number;
  bytes: number;
  nodes: WorkNode[];
  /** For a repair: the number of chunks found, by their number of readable replicas. */
  byCopies: Record<string, number>;
  steps: string[];
  /** For an automatic balance. `withinRacks`: racks keep the nodes from coming within the threshold, so only those of one rack are compared. */
  automatic?: {
    thresholdPercent: number;
    withinRacks: boolean;
  };
};

export type WorkNode = {
  id: string;
  rack: string;
  up: boolean;
  replicas: number;
  bytes: number;
  /** The number of bytes that the node should have when the work is done. */
  target: number;
};

export type PanguBalanceInput = PanguRepairInput;

export type PanguDrainInput = PanguRepairInput;

export type DayuExpandInput = {
  nodes: {
    id: string;
    rack: string;
  }[];
  user?: string;
  /** Move replicas to the new nodes until each has its share. If false, that is left to automatic balancing. */
  balance?: boolean;
};

export type NodesResult = {
  outcome: 'aborted' | 'done';
  nodes: Record<string, {
    rack: string;
    replicasMoved: number;
    bytesMoved: number;
  }>;
  /** Chunks that still have fewer replicas than their files need. */
  underReplicated: number;
  reason?: string;
};

export type NodesProgress = {
  kind: 'expand' | 'shrink';
  phase: 'aborted' | 'balancing' | 'cancelled' | 'checking' | 'done' | 'draining' | 'failed' | 'leaving' | 'paused' | 'removing' | 'starting';
  nodes: Record<string, NodeProgress>;
  /** Rate limit for moving replicas. Absent: the cluster's limit for re-replication. */
  bytesPerSecond?: number;
  reason?: string;
  startedAtMs: number;
  finishedAtMs?: number;
};

export type NodeProgress = {
  rack: string;
  state: 'balancing' | 'done' | 'drained' | 'draining' | 'joined' | 'kept' | 'leaving' | 'removing' | 'starting' | 'waiting';
  replicasMoved: number;
  bytesMoved: number;
  /** An estimate of what remains to be moved. */
  replicasLeft: number;
  bytesLeft: number;
  /** What the node is waiting for, or what an operator has to do. */
  message?: string;
};

export type NodesPlan = {
  nodes: {
    id: string;
    rack: string;
    replicas: number;
    bytes: number;
  }[];
  nodesAfter: number;
  steps: string[];
};

export type DayuShrinkInput = {
  /** Running batches have this long to end before they are restarted on other nodes. */
  waitMs?: number;
  nodes: string[];
  user?: string;
};

export type ClusterBackupInput = {
  /** A directory that the worker can write to, as an absolute path or a `file://` URL; or object storage, such as `s3://bucket/prefix`. */
  to: string;
  /** Whether to save the contents of files in Pangu. Without them, a restored cluster lists the files but can't read them. */
  files?: boolean;
  /** Number of sets to keep. Older ones are deleted. Default: all */
  keep?: number;
  /** Rate limit for copying chunks. Default: no limit */
  bytesPerSecond?: number;
  /** Use the store even though it has backups of another cluster, which no longer exists. The store then belongs to this cluster. */
  takeOver?: boolean;
  user?: string;
};

export type BackupResult = {
  /** `restored`: this cluster was restored from the set that the workflow was writing. The set is complete. */
  outcome: 'done' | 'incomplete' | 'restored';
  set: string;
  /** Bytes that this backup added to the store. */
  bytes: number;
  /** Chunks that no server could read. */
  missing: number;
  /** Older sets that were deleted. */
  removed: string[];
};

export type BackupProgress = {
  phase: 'cancelled' | 'done' | 'failed' | 'incomplete' | 'paused' | 'saving';
  set: string;
  /** The parts that are saved. `files` is updated while chunks are copied. */
  parts: {
    configuration?: SavedPart;
    files?: SavedPart;
    nuwa?: SavedPart;
    postgres?: SavedPart;
    temporal?: SavedPart;
  };
  chunksLeft: number;
  /** Absent: no limit. */
  bytesPerSecond?: number;
  /** The reason for the outcome, or what a running backup waits for. */
  message: string;
  startedAtMs: number;
  finishedAtMs?: number;
};

export type SavedPart = {
  bytes: number;
  /** For example `22 tables, 1,500 rows`, or why the part was left out. */
  summary: string;
};

export type ClusterUpgradeInput = {
  /** A release that some host has a copy of, or `previous`. */
  to: string;
  user?: string;
  check?: boolean;
  /** Accepts that there is no way back afterwards. */
  irreversible?: boolean;
  /** Accepts hosts with problems, and restarts hosts that the cluster cannot spare. */
  force?: boolean;
  timeoutMs?: number;
};

export type UpgradeProgress = {
  phase: 'cancelled' | 'checking' | 'done' | 'failed' | 'paused' | 'rolled-back' | 'rolling-back' | 'upgrading';
  to: string;
  stepsDone: number;
  stepsLeft: number;
  /** The current step and what it waits for, or how the upgrade ended. */
  message: string;
  notes: string[];
  startedAtMs: number;
  finishedAtMs?: number;
};

export type UpgradePlan = {
  to: string;
  /** These change nothing that runs. */
  checks: TaskStep[];
  steps: (SwitchStep | TaskStep)[];
  /** What the operator should know beforehand. */
  notes: string[];
};

export type TaskStep = {
  kind: 'task';
  release: string;
  task: {
    kind: 'prepare';
    sources: string[];
    temporal: string[];
  } | {
    kind: 'replay';
  } | {
    kind: 'migrate';
  } | {
    kind: 'schema';
    temporal: string;
  };
  hosts?: string[];
};

export type SwitchStep = {
  kind: 'switch';
  host: string;
  from: {
    release: string;
    temporal: string;
  };
  to: {
    release: string;
    temporal: string;
  };
};
