/**
 * The workflows that a Temporal client may start. `npm run docs` generates the types of `feitian/client`, their JSON Schemas and
 * docs/reference/workflows.md from this interface. Results are those of the workflows' own functions. A test compares the names of the workflows,
 * queries and updates with the declared rights.
 */
import type { z } from 'zod';
import type * as ace from '../../services/ace/contract.ts';
import type * as backup from '../../services/backup/contract.ts';
import type * as dayu from '../../services/dayu/contract.ts';
import type * as nodes from '../../services/dayu/nodes-contract.ts';
import type * as ecs from '../../services/ecs/work-contract.ts';
import type { BackfillProgress, backfillSchema, repairSchema } from '../../services/fuxi/backfill-contract.ts';
import type { sourceApplySchema, sourceTrySchema } from '../../services/fuxi/core/sources/apply-request.ts';
import type { sourceJobSchema } from '../../services/fuxi/core/sources/job-request.ts';
import type { JobDocument, JobTask } from '../../services/fuxi/job-document.d.ts';
import type { Decision, JobOverview, JobPlan, JobProgress } from '../../services/fuxi/progress-contract.ts';
import type { ApplyInput } from '../../services/fuxi/repository-contract.ts';
import type { rerunSchema, selectSchema } from '../../services/fuxi/request-contract.ts';
import type { Source } from '../../services/fuxi/source-contract.ts';
import type { RunRequest, UndoRequest } from '../../services/fuxi/trials-contract.ts';
import type { TryInput, TryProgress } from '../../services/fuxi/try-contract.ts';
import type * as hosts from '../../services/hosts/upgrade-contract.ts';
import type { KeeperProgress } from '../../services/keepers/contract.ts';
import type { PurgeRequest } from '../../services/odps/purge-contract.ts';
import type { QueryProgress, queryDocumentSchema } from '../../services/odps/query-contract.ts';
import type * as oss from '../../services/oss/work-contract.ts';
import type * as pangu from '../../services/pangu/work-contract.ts';
import type { exportSchema, importSchema } from '../../services/rds/transfer-contract.ts';
import type * as rds from '../../services/rds/work-contract.ts';
import type { StatesRequest } from '../../services/repair/question-contract.ts';
import type * as workflows from '../../workflows/index.ts';

/** The generator knows this name, and refers to the published type of job documents. A mirror has no `run`. */
interface AnyJobDocument extends JobDocument<Partial<JobTask>> {}

/** Fields that only the command or the cluster writes. */
type Public<Input> = Omit<Input, 'carried' | 'packed' | 'key' | 'planned' | 'submitter'>;
type InputOf<Schema> = Public<z.input<Schema>>;
type WithJob<Input> = Omit<Input, 'job'> & { job: AnyJobDocument };
type WithJobs<Input> = Omit<Public<Input>, 'jobs'> & { jobs: AnyJobDocument[] };

type WithSource<Input> = Omit<Input, 'source'> & { source: GitSource | ArchiveSource };

interface GitSource extends Required<Pick<Source, 'git'>>, Omit<Source, 'git' | 'archive'> {}
interface ArchiveSource extends Required<Pick<Source, 'archive'>>, Omit<Source, 'archive' | 'git' | 'ref' | 'login'> {}

/** `Queries` has the answer of each query, and `Updates` the arguments of each update. */
interface Workflow<Type extends keyof typeof workflows, Input, Queries = object, Updates = object> {
  input: Input;
  result: Awaited<ReturnType<(typeof workflows)[Type]>>;
  queries: Queries;
  updates: Updates;
}

interface PartOfJob extends AnyJobDocument {
  /** Runs only these tasks of the document, as `job submit --select` does: `orders`, `orders+` or `+orders`. */
  select: z.input<typeof selectSchema>;
}

type Rerun<Kind extends keyof RerunFields, Option extends keyof RerunFields = never> = Required<Pick<RerunFields, Kind>> &
  Pick<RerunFields, Option | 'runId' | 'quotaGroup' | 'user'>;
type RerunFields = z.input<typeof rerunSchema>;

interface Retry extends Rerun<'retry', 'from'> {}
interface Promotion extends Rerun<'promote'> {}
interface AnotherRun extends Rerun<'runAgain', 'fresh'> {}

interface JobInSource extends WithSource<z.input<typeof sourceJobSchema>>, Partial<Pick<PartOfJob, 'select'>> {}
interface RepositoryInSource extends WithSource<z.input<typeof sourceApplySchema>> {}
interface RepositoryToTry extends WithSource<z.input<typeof sourceTrySchema>> {}
interface RolloutOfSource extends WithSource<Omit<dayu.RolloutDocument, 'version'>> {}
interface RolloutOfVersion extends dayu.RolloutDocument {}
interface ListedJobs extends WithJobs<ApplyInput> {}
interface ListedJobsToTry extends WithJobs<TryInput> {}

interface JobQueries {
  progress: JobProgress;
  plan: JobPlan | null;
  why: Decision[];
  overview: JobOverview;
}

interface JobUpdates {
  pause: [task?: string];
  resume: [task?: string];
  retryInstance: [task: string, instance: number];
  setBackup: [task: string, enabled: boolean];
  setPriority: [priority: number];
}

type RolloutQueries = { progress: dayu.RolloutProgress; plan: dayu.RolloutPlan | null };
type RolloutUpdates = Record<'pause' | 'resume' | 'approve' | 'abort' | 'rollback', []>;
type WorkUpdates = { pause: []; resume: []; setRate: [perSecond: number | null] };
type NodesQueries = { progress: nodes.NodesProgress; plan: nodes.NodesPlan | null };
type UpgradeQueries = { progress: hosts.UpgradeProgress; plan: hosts.UpgradePlan | null };

type KeeperWork<Type extends keyof typeof workflows, Schema> = Workflow<Type, InputOf<Schema>, { progress: KeeperProgress }>;
type NodesWork<Type extends keyof typeof workflows, Schema> = Workflow<Type, InputOf<Schema>, NodesQueries, WorkUpdates & { abort: [] }>;
type OssWork<Type extends keyof typeof workflows> = Workflow<
  Type,
  Public<oss.OssWorkDocument>,
  { progress: oss.OssWorkProgress },
  WorkUpdates
>;
type PanguWork<Type extends keyof typeof workflows> = Workflow<
  Type,
  Public<pangu.WorkDocument>,
  { progress: pangu.WorkProgress; plan: pangu.WorkPlan | null },
  WorkUpdates
>;

export interface PublicWorkflows {
  /** Runs a job, a part of it, or an earlier one again. */
  fuxiJob: Workflow<'fuxiJob', AnyJobDocument | PartOfJob | Retry | Promotion | AnotherRun | JobInSource, JobQueries, JobUpdates>;
  /** Tells which tasks a run of a job would skip. */
  fuxiForecast: Workflow<'fuxiForecast', AnyJobDocument>;
  /** Compares the outputs of a trial with those that it would replace. */
  fuxiDiff: Workflow<'fuxiDiff', Public<RunRequest>>;
  /** Restores all that a run of a job has replaced. */
  fuxiUndo: Workflow<'fuxiUndo', Omit<Public<UndoRequest>, 'against'>>;
  /** Runs a job for many dates, or repairs its periods. */
  fuxiBackfill: Workflow<'fuxiBackfill', WithJob<z.input<typeof backfillSchema>>, { progress: BackfillProgress }>;
  /** Returns the runs that `fuxiBackfill` would start. */
  fuxiBackfillPlan: Workflow<'fuxiBackfillPlan', WithJob<z.input<typeof backfillSchema>>>;
  /** Carries out a plan of runs that depend on each other. */
  fuxiRepair: Workflow<'fuxiRepair', z.input<typeof repairSchema>, { progress: BackfillProgress }>;
  /** Saves the schedules of jobs, or makes those of a repository equal to its jobs. */
  fuxiApply: Workflow<'fuxiApply', ListedJobs | RepositoryInSource>;
  /** Checks the input of `fuxiApply`, and returns what that would change. */
  fuxiApplyPlan: Workflow<'fuxiApplyPlan', ListedJobs | RepositoryInSource>;
  /** Runs the changed jobs of a repository as trials, and compares them with the applied code. */
  fuxiTry: Workflow<'fuxiTry', ListedJobsToTry | RepositoryToTry, { progress: TryProgress }>;
  /** Answers questions about the states of jobs, tables and days. */
  fuxiStates: Workflow<'fuxiStates', StatesRequest>;

  /** Runs a query, and writes its rows to files. */
  odpsQuery: Workflow<'odpsQuery', InputOf<typeof queryDocumentSchema>, { progress: QueryProgress }>;
  /** Erases the past versions and kept copies of a table. */
  odpsPurge: Workflow<'odpsPurge', PurgeRequest, { progress: { step: string } }>;

  /** Rolls out a version of a service. */
  dayuRollout: Workflow<'dayuRollout', RolloutOfVersion | RolloutOfSource, RolloutQueries, RolloutUpdates>;
  /** Removes a service. */
  dayuRemove: Workflow<'dayuRemove', dayu.RemovalDocument, Pick<RolloutQueries, 'progress'>>;
  /** Builds and rolls out a web app whose sources are uploaded. */
  acePush: Workflow<'acePush', z.input<typeof ace.pushSchema>, { progress: ace.PushProgress }>;
  /** Runs a command of a web app once. */
  aceCron: Workflow<'aceCron', ace.CronDocument>;

  /** Creates a database. */
  rdsCreate: KeeperWork<'rdsCreate', typeof rds.createSchema>;
  /** Creates a database from a backup. */
  rdsRestore: KeeperWork<'rdsRestore', typeof rds.restoreSchema>;
  /** Changes the settings of a database. */
  rdsChange: KeeperWork<'rdsChange', typeof rds.changeSchema>;
  /** Makes a standby the primary. */
  rdsSwitchover: KeeperWork<'rdsSwitchover', typeof rds.switchoverSchema>;
  /** Upgrades a database. */
  rdsUpgrade: KeeperWork<'rdsUpgrade', typeof rds.upgradeSchema>;
  /** Loads a dump into a database. */
  rdsImport: KeeperWork<'rdsImport', typeof importSchema>;
  /** Writes a dump of a database. */
  rdsExport: KeeperWork<'rdsExport', typeof exportSchema>;
  /** Removes a database. */
  rdsRemove: KeeperWork<'rdsRemove', typeof rds.removeSchema>;

  /** Creates a guest, or a group of them. */
  ecsCreate: KeeperWork<'ecsCreate', typeof ecs.createSchema>;
  /** Starts a guest. */
  ecsStart: KeeperWork<'ecsStart', typeof ecs.guestOnlySchema>;
  /** Stops a guest. */
  ecsStop: KeeperWork<'ecsStop', typeof ecs.stopSchema>;
  /** Restarts a guest. */
  ecsRestart: KeeperWork<'ecsRestart', typeof ecs.stopSchema>;
  /** Moves a guest to another node. */
  ecsMigrate: KeeperWork<'ecsMigrate', typeof ecs.migrateSchema>;
  /** Changes the size of a guest. */
  ecsResize: KeeperWork<'ecsResize', typeof ecs.resizeSchema>;
  /** Changes the network rules of a guest. */
  ecsRule: KeeperWork<'ecsRule', typeof ecs.ruleSchema>;
  /** Takes or removes a snapshot of a guest. */
  ecsSnapshot: KeeperWork<'ecsSnapshot', typeof ecs.snapshotSchema>;
  /** Removes a guest. */
  ecsRemove: KeeperWork<'ecsRemove', typeof ecs.stopSchema>;

  /** Empties a bucket. */
  ossEmpty: OssWork<'ossEmpty'>;
  /** Imports objects into a bucket. */
  ossImport: OssWork<'ossImport'>;
  /** Applies the lifecycle rules of buckets. */
  ossLifecycle: OssWork<'ossLifecycle'>;
  /** Frees the space of deleted objects. */
  ossCompact: OssWork<'ossCompact'>;
  /** Replaces missing replicas. */
  panguRepair: PanguWork<'panguRepair'>;
  /** Balances the data across the nodes. */
  panguBalance: PanguWork<'panguBalance'>;
  /** Moves all data off some nodes. */
  panguDrain: PanguWork<'panguDrain'>;
  /** Adds nodes to the cluster. */
  dayuExpand: NodesWork<'dayuExpand', typeof nodes.expandSchema>;
  /** Removes nodes from the cluster. */
  dayuShrink: NodesWork<'dayuShrink', typeof nodes.shrinkSchema>;
  /** Makes a backup of the cluster. */
  clusterBackup: Workflow<'clusterBackup', Public<backup.BackupDocument>, { progress: backup.BackupProgress }, WorkUpdates>;
  /** Upgrades the hosts to a release that is uploaded. */
  clusterUpgrade: Workflow<
    'clusterUpgrade',
    InputOf<typeof hosts.upgradeDocumentSchema>,
    UpgradeQueries,
    Record<'pause' | 'resume' | 'abort', []>
  >;
}
