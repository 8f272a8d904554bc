/** The plan into which a document is compiled: defaults are filled in, and pipes and short forms have become tasks, inputs and outputs. */

import { modeOf, type OutputMode } from '../../../base/output-mode.ts';
import type { Problem } from '../../../base/problems.ts';
import type { InputFormat, TableFormat } from '../../../datasets/contract.ts';
import type { ExportProgram, ExtractProgram, TaskCursor } from '../../connections-contract.ts';
import { exportTargetOf } from '../../connections-contract.ts';
import {
  type Binding,
  isOperator,
  type LibraryRequest,
  outputsOf,
  type Program,
  type Resources,
  type Shuffle,
  type TableOptions,
} from '../../contract.ts';
import type { FixedPaths } from '../../files-contract.ts';
import type { ColumnCondition, TableDestination } from '../../tables-contract.ts';
import { imageFileOf, isInRegistry } from '../images/reference.ts';
import { isStepTable } from '../job-master/pipelines.ts';
import { publishesSchema, readsTables, writesTable } from '../kinds/program-facts.ts';
import type { TaskPublication } from '../plan/planned-job.ts';
import type { ForEach } from './for-each.ts';
import type { JobPrerequisites } from './run-fields.ts';
import type { SubmitterStatement } from './submission.ts';
import type { Checks } from './task-fields.ts';

export interface FileSource {
  filePattern: string;
  /** Length of a split. @default the file's chunk length */
  splitBytes?: number;
}

export interface FilesInput {
  kind: 'files';
  sources: FileSource[];
  format: InputFormat;
  /** The document's options for reading the files as a table. */
  table?: TableOptions;
}

/** The rows of a SQL table that a task reads. ODPS gets this as it is, and lineage stores it. */
export interface SqlTableSource {
  sqlTable: string;
  /** The task gets only the rows with these values of partition columns. */
  partition?: Record<string, string>;
  /** For each reference to the table in the task's query, the conditions that its rows must meet. @default the query can read all rows */
  filters?: ColumnCondition[][];
  /** The clause that chooses a past version. `wanted` is a SQL expression. */
  at?: { unit: 'VERSION' | 'TIMESTAMP'; wanted: string };
}

export const rejectedNameOf = (task: string): string => `${task}.rejected`;

/** Files that a program opens by itself: stored ones, or the tree of an earlier task. */
export type FilesSource = { kind: 'tree'; task: string } | { kind: 'pattern'; file: FileSource };

/** Where a table comes from. */
export type TableSource =
  /** `isRejected`: the rows or files that the task has rejected, instead of its result. */
  | { kind: 'task'; task: string; isRejected?: true }
  | { kind: 'sql'; table: SqlTableSource }
  /** The format is detected if it is not given. */
  | { kind: 'files'; files: FileSource[]; format?: TableFormat; options?: TableOptions }
  /** The files of the tree of `writer` whose names match the pattern. */
  | { kind: 'tree-table'; writer: string; pattern: string; format?: TableFormat; options?: TableOptions };

/** Payloads and hashes have sources without their `kind` (source-encoding.ts). */
export type Source = TableSource | FilesSource;
export type SourceOf<Kind extends Source['kind']> = Extract<Source, { kind: Kind }>;

/** The `kind` says what the program gets: the records of files or of a shuffle, a table, or files on its local disk. */
export type Input =
  | FilesInput
  | { kind: 'shuffle'; from: string[] }
  /** `isLinked`: only the task's query names it. */
  | { kind: 'table'; source: TableSource; isLinked?: true }
  | { kind: 'local'; source: FilesSource };

export type TaskDestination = { kind: 'none' } | OneDestination | { kind: 'several'; outputs: OneDestination[] };

export type OneDestination =
  /** `by`: the kind of shuffle; absent for `hash`. `asIs`: the program's `combine` function is not applied to the records. */
  | { kind: 'shuffle'; to: string; by?: Shuffle; asIs?: true }
  | FilesDestination
  /** The task's rows with their types, in the job's private directory: for later tasks, checks, the job's result, or a SQL table. */
  | { kind: 'table' };

export interface FilesDestination extends Pick<TaskPublication, 'directory' | 'overwrite' | 'ending' | 'isTree'> {
  kind: 'files';
  format?: TableFormat;
  /** A result that would be one file may be several. */
  parts?: true;
  /** A number of files, chosen by the hash of the key. Set only until `splitPartitions` has added a task that writes them. */
  partitions?: number;
}

export interface Task {
  name: string;
  /** The task of the document that this one is, or works for: `totals` for `totals.checks`. */
  owner: string;
  program: Program;
  package?: string;
  /** A `.tgz` or a manifest with the files that were uploaded with the job, for a task without `package`. */
  programs?: string;
  /** Its query opens none of the job's files. */
  isSelfContained?: true;
  /** The root file system of its program: a tar in Pangu, or a name in a registry. */
  image?: string;
  /** What that name stands for in this run. The planner links it. */
  imageDigest?: string;
  /** The secret with the registry's login. */
  imageLogin?: string;
  /** Set to false if the command can't reach any network. */
  network?: false;
  /** The date and the parameters of the job, for the environment of its program. */
  variables?: Record<string, string>;
  instances: number | 'auto';
  resources: Resources;
  /** The document gives neither CPU nor memory, so the planner may choose them. */
  isUnsized?: boolean;
  labels?: Record<string, string>;
  /** All instances start at once. */
  gang?: true;
  maxAttempts: number;
  backup: { enabled: boolean; slowdown: number; afterFraction: number };
  /** The document itself enables backup attempts. */
  wantsBackups?: boolean;
  /** By the names that its program uses. The main input is `input`, and each instance gets all others whole. */
  inputs: Record<string, Input>;
  output: TaskDestination;
  fixedPaths?: FixedPaths;
  /** The most files of `input` in one call. */
  batchFiles?: number;
  /** Column types that are not inferred, by the name of a table of CSV or JSON files. */
  types?: Record<string, Record<string, string>>;
  /** The table `input` is divided among the instances. */
  isBatched?: true;
  /** The SQL table or partition that gets the task's rows. */
  load?: TableDestination;
  /** The task's rows become values of the job's result. */
  isResult?: true;
  /** Set for the task that runs the `checks` of this other task. */
  checksOf?: string;
  checks?: Checks;
  /** For checks: the job's loads into the tables that they read. Checks see these tables as they will be. */
  pendingLoads?: ({ task: string } & TableDestination)[];
  /** The mirrors and other tasks of the job with a published schema whose tables it may read. It sees these as they will be published. */
  mirrors?: string[];
  /** For plans and repairs: the tables of its last run, if its document does not name them. */
  lastRun?: { writes: string[]; history: string[] };
  /** Tasks with checks that must pass before this one starts. */
  afterChecks?: string[];
  needs?: string[];
  when?: 'published' | 'failed';
  forEach?: ForEach;
  atOnce?: number;
  /** How many instances may fail: a number, or a share such as `5%`. */
  mayFail?: number | string;
  /** The time limit of one attempt. */
  timeoutMs?: number;
  graceMs?: number;
  retryDelayMs?: number;
  /** The most memory that an attempt gets after earlier ones ran out of it. */
  memoryMiBMax?: number;
  env?: Record<string, string>;
  /** The names of secrets, by environment variable. */
  secrets?: Record<string, string>;
  bind?: Binding;
  /** The connections of which each of its containers holds a slot, besides those that it reads or writes. */
  uses?: string[];
  /** The planner links it for a program with `uses`: the least time between two calls, by connection with a rate. */
  callIntervalsMs?: Record<string, number>;
  cursor?: TaskCursor;
  libraries?: LibraryRequest;
  /** Whether the task may be skipped if its program and inputs are unchanged. @default only if that is known to be safe */
  cache?: boolean;
  /** The columns of `cache.by`: only the rows of new and changed keys reach the function. */
  cacheKey?: string[];
  /** With `cacheKey`: stands for the function's code. */
  cacheVersion?: string;
  /** With `cacheKey`: a run that would call more keys fails before its first call. */
  callsMax?: number;
  /** The columns of `cache.by` in the result of a query, which then runs only for its changed keys. */
  queryKey?: string[];
}

export interface Job {
  name: string;
  /** Its former names, the oldest first. */
  renamedFrom?: string[];
  user: string;
  quotaGroup: string;
  priority: number;
  /** The job fails if its tasks have not ended this long after its start. */
  timeoutMs?: number;
  /** The local time that the job runs for (job-dates.ts). */
  date?: string;
  parameters?: Record<string, string>;
  /** Other parameters, whose batches of the same period its appends replace too. */
  supersedes?: Record<string, string>[];
  /** By period, when you confirmed that its appended rows are deleted from a restored table. The period can then be appended once. */
  cleared?: Record<string, string>;
  /** Set if the job has a date, and appends or exports: the prefix of the date that its rows are for. */
  period?: string;
  hasVaguePeriod?: true;
  after?: JobPrerequisites;
  /** The job's deadline, and its time zone. */
  due?: { at: string; timezone: string };
  /** Run id of a failed run of the same job. The outputs of its finished tasks are reused. */
  retryOf?: string;
  trial?: true;
  /** Run ids of the trials whose outputs it reads in place of the published ones. A later one takes precedence. */
  readsTrials?: string[];
  /** Set if these are only some tasks of the job: the hashes of their definitions in the whole job. */
  selection?: Record<string, string>;
  /** The schema of its models. In a query, a model's table means the model. */
  modelSchema?: string;
  /** Run id of the trial whose outputs the job publishes. */
  promotes?: string;
  keepReplacedMs?: number;
  /** No task is skipped, or none of these and of the tasks that come after them. */
  fresh?: true | string[];
  /** The tasks whose merges replace their table or partition in this run. */
  rebuild?: string[];
  /** The tasks whose merges may keep the rows of their earlier programs. */
  acceptRows?: string[];
  /** The texts of the document's `files`, by path. */
  files?: Record<string, string>;
  /** The user's workflow that the job runs as a child. Such a job has no tasks. */
  pipeline?: { workflow: string; taskQueue: string; version?: string; codeVersion?: string };
  /** The name of the pipeline that has started this job. */
  partOf?: string;
  /** The step tables whose rows that pipeline has read. Lineage records them as inputs; with `many`, freshness is unknown. */
  valuesFrom?: string[] | 'many';
  tasks: Record<string, Task>;
  /** Task names in topological order: each comes after all tasks that it waits for. */
  order: string[];
  submitter?: SubmitterStatement;
}

export type ParsedJob = { ok: true; job: Job } | { ok: false; problems: Problem[] };

export const isExtract = (program: Program): program is ExtractProgram => program.kind === 'extract';
export const isExport = (program: Program): program is ExportProgram => program.kind === 'export';

export const takesOnlyTables = (program: Program): boolean => readsTables(program) && program.kind !== 'sql';
export const givesOnlyTables = (program: Program): boolean => writesTable(program) && program.kind !== 'sql';

/** Whether the task's instances are divided by time. With a number of `instances`, each program sees its whole part. */
export const isDivided = ({ isBatched, instances, gang, program, inputs }: Task): boolean =>
  isBatched === true && instances === 'auto' && !gang && (program.kind === 'function' || inputs.input?.kind === 'local');

/** Whether the task goes on without single rows or files. */
export const mayReject = (task: Task): boolean =>
  Number.parseFloat(`${task.mayFail}`) > 0 &&
  (isDivided(task) || (task.program.kind === 'command' && task.inputs.input?.kind === 'files' && task.inputs.input.format.kind === 'file'));

/** Whether the task can read the files that came with its job. */
export const needsFiles = ({ program, isSelfContained }: Task): boolean => !(isOperator(program) || isSelfContained);

/** The position of a task's table among its outputs; -1 if it has none. */
export const tablePositionOf = ({ output }: Task): number => outputsOf<OneDestination>(output).findIndex(({ kind }) => kind === 'table');

/** No name in a document has a dot. */
export const ownerOf = (task: string): string => task.split('.', 1)[0]!;

/** Where a task's rows go, if that is a SQL table, or a table of an outside database. */
export function targetTableOf({ load, program }: Task): TableDestination | undefined {
  const target = isExport(program) ? exportTargetOf(program) : undefined;
  return target?.kind === 'database' ? target.to : load;
}

/** The output of a task that goes to a directory, which is published when the job ends. Undefined if it has none. */
export const publishedOutput = ({ output }: Task): FilesDestination | undefined =>
  outputsOf<OneDestination>(output).find((one) => one.kind === 'files');

/** How a task's rows change its directory, table or outside target. Undefined if it has none. */
export function outputModeOf(task: Task): OutputMode | undefined {
  const table = targetTableOf(task);
  if (table) return modeOf(table);
  return isExport(task.program) || publishesSchema(task.program) || publishedOutput(task) ? 'replace' : undefined;
}

/** Whether a result may be written by more instances than its document implies. Programs may read a directory's only file by its name. */
export function allowsParts(task: Task): boolean {
  const published = publishedOutput(task);
  return !published || published.parts === true || isStepTable(published.directory);
}

/** The output of a task that another task reads, and its position among the outputs. */
export function outputTo(
  { output }: Pick<Task, 'output'>,
  reader: string,
): { output: OneDestination & { kind: 'shuffle' }; position: number } | undefined {
  for (const [position, one] of outputsOf<OneDestination>(output).entries())
    if (one.kind === 'shuffle' && one.to === reader) return { output: one, position };
  return undefined;
}

/** How the records of one task reach another. */
export const shuffleBetween = (task: Pick<Task, 'output'>, reader: string): Shuffle => outputTo(task, reader)?.output.by ?? 'hash';

export const pullsImages = ({ tasks }: Job): boolean => Object.values(tasks).some(({ image }) => isInRegistry(image));

/** The files in Pangu that hold a task's code. The uploaded archive `programs` is left out, because its name is the hash of its content. */
export function programFiles({ program, package: archive, image }: Task): string[] {
  const module = program.kind === 'module' && program.module.startsWith('pangu://') ? program.module.split('#')[0] : undefined;
  return [archive, imageFileOf(image), module].filter((path) => path !== undefined);
}

export const NO_TABLE_OUTPUT = 'gives no table; only "sql", "python", "typescript" and a "command" with "stdout" do';
