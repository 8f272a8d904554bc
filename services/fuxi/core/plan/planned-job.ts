/** The types of a job's plan, which the activity `planJob` returns, and of the finished tasks that a failed run keeps for a retry. */

import type { Notes } from '../../../base/notes.ts';
import type { Splits } from '../../../datasets/contract.ts';
import type { AttemptReport, BatchRequest, UsedFiles, WrittenTable } from '../../batch-contract.ts';
import type { KeyColumn, Publication } from '../../connections-contract.ts';
import type { InstanceValues, SideInputs, TaskInput, Winners } from '../../contract.ts';
import type { KeptRows } from '../../differences-contract.ts';
import type { PlannedFiles } from '../../files-contract.ts';
import type { StoredInputs } from '../../inputs-contract.ts';
import type { QueryWay } from '../../keyed-query-contract.ts';
import type { FailedInstance, TaskProgress } from '../../progress-contract.ts';
import type { ContainerSize } from '../../sql-contract.ts';
import type { LoadProgram } from '../../tables-contract.ts';
import type { EncodedProgram, EncodedTask } from '../document/encoding.ts';
import type { JobLinks } from '../document/link-tables.ts';
import type { Versions } from '../record/dependency.ts';
import type { KeptScope, Skipping, StoredFiles } from '../reuse/kept-outputs.ts';
import type { KeyStep } from './key-stages.ts';
import type { SourceTypes } from './source-types.ts';
import type { NeededMemory } from './start-resources.ts';

/** The input size and the data locality of each instance of a task, as planned. All lists are empty if the task reads no files. */
export interface InstanceInputs {
  bytes: number[];
  /** The nodes that store most of the input of each instance, as indexes into `nodes`. */
  preferred: number[][];
  nodes: string[];
}

export interface PlannedTask extends InstanceInputs, Notes {
  instances: number;
  /** The Pangu path of a JSON file with the `InstanceInputs` of a large task, which are then empty here. */
  facts?: string;
  /** Set if the task reads files. */
  splits?: Splits;
  /** How the splits are read, if they are those of the table `input`. */
  table?: Omit<TaskInput & { kind: 'files' }, 'kind' | 'splits'>;
  sideInputs?: SideInputs;
  fileInputs?: PlannedFiles;
  /** Replaces the task's program: a query with its views and functions, or a stage with its shares. */
  query?: EncodedProgram;
  /** Checks that need no attempt, because their task's attempt, or the counts in its files, have passed them. */
  hasPassed?: true;
  /** A stage whose instances are chosen again when its predecessors are done (stage-shares.ts). */
  isSizedLate?: true;
  /** The containers that suit the input of a query without `resources`. */
  size?: ContainerSize;
  /** For a task with more instances than one TaskMaster has containers: how many of them the cluster can run at once. */
  slots?: number;
  /** In a signed job: the inputs that the signer's rights were checked for. */
  admitted?: string[];
  /** The task is planned when its predecessors are done, because its input depends on them. Until then `instances` is a guess. */
  isDeferred?: true;
  /** Set if the workflow can plan the deferred task from the table of this one (plan-step.ts). Its directories exist already. */
  stepAfter?: string;
  /** Set for a task with `cache.by` until its last stage is planned: the Pangu path of the inputs that its stages read. */
  byKey?: string;
  /** With `byKey`: files of its earlier table can be carried into the new one. */
  mayCarry?: true;
  /** With `byKey`: the steps of the call cache that may have work. */
  cacheSteps?: KeyStep[];
  /** Set for a query with `cache.by`, once that is decided. */
  queryWay?: QueryWay;
  instanceValues?: BatchRequest['instanceValues'];
  inputRights?: BatchRequest['inputRights'];
  valueTypes?: BatchRequest['valueTypes'];
  /** The variables and secrets that `bind` gives. */
  bound?: { env: Record<string, string>; secrets: Record<string, string> };
  inputBytes: number;
  inputFiles: number;
  /** The size of the main input together with the other tables. */
  tableBytes?: number;
  /** The versions of its stored inputs when the job was planned. Plans of older versions have none. */
  fingerprints?: Versions;
  /** For a task whose run has shown its inputs: the Pangu path of an encoded query that reads them. `fingerprints` has their versions. */
  foundInputs?: string;
  /** The versions of the files and SQL tables that the task reads, for lineage. Plans of older versions have none. */
  inputs?: StoredInputs;
  /** The versions of the task's definition, libraries and program files. Plans of older versions have none. */
  programs?: Versions;
  /** Plans of releases before 0.4 have none. */
  sourceTypes?: SourceTypes;
  skipping?: Skipping;
}

/** Its notes are about the job as a whole. */
export interface PlannedJob extends Notes {
  /** The workflow run that owns the private directory. Absent in plans of older versions. */
  runId?: string;
  tasks: Record<string, PlannedTask>;
  /** For each task that merges the rows of a database. Plans of releases before 0.4 have none. */
  keys?: Record<string, KeyColumn[]>;
  /** Hash of the document's tasks. A failed run keeps its files for a retry only if its plan has a digest. */
  digest?: string;
  links?: JobLinks;
  /** For a job with many queries: how many of them the cluster computes at once. */
  cores?: number | undefined;
  neededMemory?: NeededMemory;
  /** Set if the output of any task is kept for later runs. */
  kept?: KeptScope;
  /** The stage tasks that replace an SQL task, by the name of that task (task-stages.ts). */
  stages?: Record<string, EncodedTask[]>;
  /** The finished tasks that a retry has taken over from the failed run. */
  finished?: Pick<FinishedTasks, 'done' | 'repairs' | 'isPublished' | 'publication'>;
}

/** The plan of one task: its own, and those of its stages if it has any. */
export type TaskPlan = Pick<PlannedJob, 'tasks' | 'stages'>;

/** What a task has taken from earlier runs. */
export interface EarlierOutput {
  reused?: StoredFiles;
  /** For a tree: where the files of earlier calls are, if not in its own directory or in those of `reused`. */
  treePlaces?: TreePlaces;
}

export interface TreePlaces {
  destination: string;
  directories: string[];
}

/** Locates the table of a finished task: its position among the task's outputs, and the attempts that wrote it. */
export interface TaskTable extends EarlierOutput, Pick<KeptRows, 'rowsVersion'> {
  task: string;
  position: number;
  winners: Winners;
  /** Set if its only attempt has described it, which saves listing and opening the file. */
  written?: WrittenTable | undefined;
  /** The secrets whose values the rows may hold. */
  secrets?: JobSecrets;
  /** Set if the task loads a SQL table. */
  program?: LoadProgram;
}

/** Secrets of a job's quota group, by reference. */
export interface JobSecrets {
  group: string;
  names: string[];
}

/** What a finished task has produced, besides its files. */
export interface TaskOutcome {
  winners: Winners;
  /** Its rows, if it has `result`. */
  values?: InstanceValues[];
  failed?: FailedInstance[];
  report?: AttemptReport;
  /** Absent if it may have read any of its files. */
  used?: UsedFiles | undefined;
}

/** The description of its finished tasks that a failed run leaves for a retry, next to their directories. */
export interface FinishedTasks {
  runId: string;
  /** Digest of the plan. A run with a different digest can't reuse these tasks. */
  digest: string;
  /** The plan of all tasks. Its paths are in the private directory of `runId`. */
  planned: Record<string, PlannedTask>;
  done: Record<string, TaskOutcome & { progress: TaskProgress }>;
  /** The run failed after it had published, so a retry runs only the tasks that come after that. */
  isPublished?: true;
  publication?: Publication | undefined;
  /** The warnings about the publication. A promotion, or a retry after publishing, does not find them again. */
  warnings?: string[];
  /** Number of times that instances were rerun because their output was lost. Each such repair has its own range of attempt numbers. */
  repairs: number;
  /** Tasks that a retry has removed from `done` because their input changed, each with the reason. */
  outdated?: Record<string, string>;
}

/** The winning attempts of a task, and the directory where their output is published. */
export interface TaskPublication extends EarlierOutput {
  task: string;
  directory: string;
  /** `parts`: replace the directory only if it holds nothing but the parts that an earlier job wrote. */
  overwrite: boolean | 'parts';
  /** Appended to the names of the parts, such as `.csv`. */
  ending?: string;
  isTree?: true;
  useTrash?: true;
  winners: Winners;
}
