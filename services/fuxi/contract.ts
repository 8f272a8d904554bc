/**
 * Types and names shared by workflows, activities, FuxiMaster, Tubo and programs in containers, and Tubo's RPC service.
 *
 * - A *job* is a DAG of *tasks*. A task has many *instances*, and each instance is run in one or more *attempts*. *Pipes* carry data between tasks
 *   and files.
 * - A *container* is a share of one node (cpu, memory) that FuxiMaster has granted to one TaskMaster. It runs one attempt at a time.
 * - A *batch* is the list of attempts that one activity runs, one after the other, in one container.
 *
 * Payloads carry paths of files in Pangu, never the data itself.
 */

import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import type { LooseColumn } from '../connections/keys-contract.ts';
import type { InputFormat, RecordFormat, Splits, TableFormat, TableReading, TextFormat, TypeSuggestion } from '../datasets/contract.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import type { LibraryRequest } from '../libraries/contract.ts';
import type { ConnectionProgram } from './connections-contract.ts';
import type { SortOrder } from './core/document/sort-options.ts';
import type { InputRight } from './debug-contract.ts';
import type { FileSettings, Rejected, Rest, SliceOrder, UnitRange } from './files-contract.ts';
import { tailRequest, tailResponse } from './log-contract.ts';
import type { SqlProgram } from './query-contract.ts';

export { type TableOptions, tableOptionsSchema } from '../datasets/contract.ts';
export { type LibraryRequest, requirementsSchema } from '../libraries/contract.ts';
export { type Binding, bindingSchema, secretName, secretReference } from '../secrets/contract.ts';

export const FUXI_CODES = [
  'InvalidJob', // the job document has errors; details.problems: { path, message }[]
  'InputNotFound', // a file pattern matches nothing, or cannot be read
  'InputCorrupt', // the input does not have the format that the job document declares
  'OutputExists', // the destination exists and `overwrite` is false
  'ProgramNotFound', // the command, module or package does not exist
  'InstallFailed', // the libraries of a task could not be installed
  'SecretNotFound', // a task names a secret, or binds a resource, that does not exist
  'ConnectionRefused', // an outside database or bucket has refused a request, or a value would change
  'ConnectionFailed', // it can't be reached, or the connection broke
  'CheckFailed', // the rows of a task violate its `checks`
  'ProgramFailed', // non-zero exit code, killed by a signal, or the module threw an error; details.exitCode, details.stderr
  'ShuffleLost', // outputs of an earlier task can no longer be read; details.task, details.instances
  'StorageFailed', // Pangu could not read or write, for example for lack of space or replicas; the message has the cause
  'OutputChanged', // a table that had the job's rows already was changed before the publication; the job then loads it
  'Conflict', // data that the job has read and would replace was changed meanwhile
  'TrialOutdated', // an input or a target of a trial has changed, or the trial is not kept any more
  'CannotUndo', // something else has written there since, or what the run has replaced is gone
  'KeptOutputLost', // the output of a skipped task can no longer be read; the job then starts again, and skips nothing
  'NodeLost', // the node or its Tubo failed during the attempt
  'TimedOut', // the `timeout` of the job or of a task has passed
  'Killed', // stopped on purpose: cancelled, container revoked, or another attempt finished first
  'UnknownContainer',
  'SubmitterUnknown', // the cluster requires signed jobs, and the signature is missing or not valid
  'PermissionDenied', // the submitter lacks access to files that the job reads or writes
] as const;
export type FuxiCode = (typeof FUXI_CODES)[number];

export class FuxiError extends FeitianError<FuxiCode> {
  static readonly codes = FUXI_CODES;
}

// ---- names that external programs rely on ----

/** The task queue of jobs and of all activities that are not bound to one node. */
export const FEITIAN_QUEUE = 'feitian';
export const tuboQueue = (node: string): string => `tubo:${node}`;
/** Where jobs keep private files, such as the output of attempts, until results are published. Each workflow run has its own directory. */
export const JOBS_DIRECTORY = '/.fuxi';
/** What `feitian job submit` uploads, named for its SHA-256: archives, images, and the files of projects (project-contract.ts). */
export const SENT_PROGRAMS_DIRECTORY = `${JOBS_DIRECTORY}/programs`;
export const jobDirectory = (runId: string): string => `${JOBS_DIRECTORY}/${runId}`;
export const taskDirectory = (runId: string, task: string): string => `${jobDirectory(runId)}/${task}`;
/** The archive of a document's `files`. Its name can't be that of a task. */
export const inlineFilesPath = (runId: string): string => `${jobDirectory(runId)}/.files.tgz`;
export const outputSubdirectory = (output: number): string => (output === 0 ? '' : `/output-${output}`);
/** The private directory of one of a task's outputs. */
export const outputDirectory = (runId: string, task: string, output: number): string =>
  `${taskDirectory(runId, task)}${outputSubdirectory(output)}`;
/** The directory in which the instances of a task that reads a range shuffle agree on the range boundaries. */
export const rangesDirectory = (runId: string, task: string): string => `${taskDirectory(runId, task)}/ranges`;
/** The private output of one attempt. */
export const attemptPath = (directory: string, instance: number, attempt: number): string =>
  `${directory}/${String(instance).padStart(5, '0')}.${attempt}`;
/** The published name of one instance's output. */
export const partName = (instance: number): string => `part-${String(instance).padStart(5, '0')}`;

export const FUXI_MASTER_SERVICE = 'fuxi-master';
export const TUBO_SERVICE = 'tubo';

/**
 * The directory in Nuwa with one entry for each node of the cluster, up or down: `/nodes/<id>`, with the JSON value `{ "rack", "leaving"? }`. Tubo
 * creates the entry at its start. It is deleted when the node is permanently removed from the cluster.
 */
export const NODES_PATH = '/nodes';
/** The label of nodes with a sandbox. Tasks that use an image or disable the network select it automatically. */
export const SANDBOX_NODE_LABEL = { 'feitian.fence': 'on' } as const;

/** The label of nodes that run functions, tables, libraries and secrets. A Tubo of version 0.1 lacks it, and would ignore these fields. */
export const CURRENT_NODE_LABEL = { 'feitian.tables': 'on' } as const;

/** Search attributes of jobs and their types. A cluster registers them with Temporal when it starts. */
export const SEARCH_ATTRIBUTES = {
  FeitianJobName: 'KEYWORD',
  FeitianUser: 'KEYWORD',
  FeitianQuotaGroup: 'KEYWORD',
  FeitianPriority: 'INT',
  FeitianPhase: 'KEYWORD',
} as const;

/** Names of workflow signals. Callers in other languages use the same names. */
export const SIGNALS = {
  grant: 'grant',
  containersLost: 'containersLost',
  giveBack: 'giveBack',
  resync: 'resync',
  partial: 'partial',
  inputsRepaired: 'inputsRepaired',
  control: 'control',
  taskProgress: 'taskProgress',
  shuffleLost: 'shuffleLost',
} as const;

// ---- the input of an attempt ----

/** The winner of an instance that has ended without output files: it failed as `mayFail` allows, or it gave neither rows nor columns. */
export const NO_WINNER = 0;

/** The number of each instance's winning attempt, whose output is used: `exceptions[instance]` if present, otherwise `first`. */
export interface Winners {
  instances: number;
  first: number;
  exceptions: Record<string, number>;
}

/**
 * How records get from the instances of one task to those of the next. `hash`: by the hash of their keys. `range`: instance n gets the n-th range of
 * keys. `one-to-one`: instance n gets what instance n wrote, in that order. `broadcast`: each instance gets all records.
 */
export const SHUFFLES = ['hash', 'range', 'one-to-one', 'broadcast'] as const;
export type Shuffle = (typeof SHUFFLES)[number];

export interface ShuffleSource {
  task: string;
  directory: string;
  winners: Winners;
  /** @default 'hash' */
  by?: Shuffle;
}

export type TaskInput =
  | { kind: 'none' }
  /**
   * `isWhole`: the splits are planned for one instance, and every instance reads them all. `countsRows`: the ranges of these Parquet files are
   * `[file index, first row, number of rows]`, and the splits have `sizes`.
   */
  | { kind: 'files'; splits: Splits; format: InputFormat; isWhole?: true; countsRows?: true }
  /** The source tasks' output, merged by key. `ranges` (range shuffles): the number of readers, and where they agree on boundaries. */
  | { kind: 'shuffle'; from: ShuffleSource[]; ranges?: { directory: string; count: number } };

/** Inputs that each instance reads in full, by name. Their splits are planned as for a single instance. */
export type SideInputs = Record<string, TaskInput & { kind: 'files' }>;

export type TaskOutput = { kind: 'none' } | OneOutput | { kind: 'several'; outputs: OneOutput[] };

/** Lists the outputs of a task. Each output gets all of the task's records. The output to be published comes first. */
export function outputsOf<One>(
  output: { kind: 'none' } | { kind: 'several'; outputs: One[] } | (One & { kind: 'shuffle' | 'files' | 'table' }),
): One[] {
  if (output.kind === 'none') return [];
  return output.kind === 'several' ? output.outputs : [output];
}

export type OneOutput =
  /**
   * One file per attempt at `attemptPath(directory, …)`: `partitions` sorted runs and an index. It has one replica, on the attempt's node, and is not synced
   * to disk. Only a `hash` shuffle has more than one partition. With `one-to-one` the run is not sorted. `asIs`: the records become lines of files, and the
   * program's `combine` is not used. `verbatim`: a command reads them `one-to-one`, so a line keeps a `\r` or a tab at its end.
   */
  | { kind: 'shuffle'; directory: string; partitions: number; by?: Shuffle; asIs?: true; verbatim?: true }
  /**
   * One file per attempt at `attemptPath(directory, …)`, published when the job is done. `format`: the table format, by default lines. `isTable`: the
   * file is the task's table, which later tasks read. It is Parquet that keeps the exact column types, and is never published. `isTree`: it is a manifest (files-contract.ts).
   */
  | { kind: 'files'; directory: string; format?: TableFormat; isTable?: true; isTree?: true };

export type Program =
  | CommandProgram
  | FunctionProgram
  | { module: string }
  | SqlProgram
  | SortProgram
  | CopyProgram
  | PartitionProgram
  | ConnectionProgram
  | QueryProgram;

/** With `stdin` or `stdout`, the command reads or writes a table in that format, instead of lines or key-value records. */
export interface CommandProgram {
  command: string[];
  stdin?: TextFormat;
  stdout?: TextFormat;
}

/** A user's function or class that takes a table and returns one. */
export interface FunctionProgram {
  /** `<file>#<name>` */
  function: string;
  language: 'python' | 'typescript';
  /** The function is called for each batch of at most this many rows. @default it is called once, with all rows */
  batchRows?: number;
  /** It takes a cursor, and returns the next one beside its rows. */
  hasCursor?: true;
}

export type JsonValue = null | boolean | number | string | JsonValue[] | { [key: string]: JsonValue };
/** The values that `forEach` gives to one instance, by name. */
export type InstanceValues = Record<string, JsonValue>;

/** The operator `sort` is two tasks: `sort` sorts the parts of the input, and `merge` merges them. */
export interface SortProgram {
  operator: 'sort' | 'merge';
  order: SortOrder;
  format: RecordFormat;
}

/** Copies the files of the task's input to the directory `to`, in Pangu or outside. */
export interface CopyProgram {
  operator: 'copy';
  to: string;
  overwrite: boolean;
}

/** Writes the records of a shuffle to files as they are. */
export interface PartitionProgram {
  operator: 'partition';
}

/** Runs one stage of a query (query-contract.ts). */
export interface QueryProgram {
  operator: 'query';
  /** The Pangu path of the `QueryPlan`, as JSON. */
  plan: string;
  stage: string;
}

export interface Resources {
  cpu: number;
  memoryMiB: number;
  virtual: Record<string, number>;
  /** Each container holds one slot of each of these connections: their limits, by `<quota group>/<name>`. */
  slots?: Record<string, number> | undefined;
}

export interface Container {
  id: string;
  node: string;
}

export interface BatchRequest extends FileSettings {
  job: { workflowId: string; runId: string; name: string; user: string; quotaGroup?: string };
  task: string;
  /** The workflow that receives the `partial` signal. */
  taskWorkflowId: string;
  taskRunId: string;
  batch: number;
  container: Container;
  resources: Resources;
  program: Program;
  /** Pangu path of a `.tgz`, unpacked in the attempts' working directory. */
  package?: string;
  /** For a task without a `package`: the files uploaded with the job, as a `.tgz` or a manifest. The node adds those of its program directories. */
  programs?: string;
  /** Pangu path of a `.tgz` with the document's `files`, unpacked after `package` or `programs`. */
  files?: string;
  /** The root file system of the program: the Pangu path of a tar, or a name in a registry. */
  image?: string;
  /** What that name stands for in this run. */
  imageDigest?: string;
  /** The secret with the registry's login. */
  imageLogin?: string;
  /** The command can't reach any network. */
  network?: false;
  /** The date and the parameters of the job, for the environment of the program. */
  variables?: Record<string, string>;
  /** The user's own environment variables. */
  env?: Record<string, string>;
  /** The names of secrets, by the environment variable that gets the value. */
  secrets?: Record<string, string>;
  /** The names of the job's other secrets. The program does not get them, but its input may have their values, so they are masked too. */
  otherSecrets?: string[];
  libraries?: LibraryRequest;
  /** What a user needs to fetch the input of a function's failed call, or the Pangu path of a JSON file with that. */
  inputRights?: InputRight[] | string;
  /** The values of `forEach` by instance, or the Pangu path of a JSON file that has them. */
  instanceValues?: InstanceValues[] | string;
  /** The SQL types of these values by name, if they are the rows of a task. */
  valueTypes?: Record<string, string>;
  /** An attempt that runs longer is killed. */
  timeoutMs?: number;
  /** Set for a gang of `size` instances. Each restart of the gang is a new `round`. */
  gang?: { size: number; round: number };
  input: TaskInput;
  sideInputs?: SideInputs;
  output: TaskOutput;
  attempts: ({ instance: number; attempt: number; backup: boolean } & SliceOrder)[];
  /** No other instance of the task waits, so a function's process ends with the last of these attempts. */
  isLast?: boolean;
  /** When the batch has run this long, attempts that have not started are returned to the TaskMaster by a `partial` signal. The running attempt continues. */
  budgetMs: number;
}

export interface AttemptCounts {
  ms: number;
  bytesIn: number;
  bytesOut: number;
  recordsIn: number;
  recordsOut: number;
}

/** A small table that instance 0 has written. With it, the job can plan the next task without reading the file (core/plan/plan-step.ts). */
export interface WrittenTable {
  id: string;
  size: number;
  reading: TableReading;
}

/** What instance 0 of a task with a connection or a cursor tells its job. */
export interface AttemptReport {
  notes?: string[];
  /** Those of the `notes` that say why a result may be wrong. */
  warnings?: string[] | undefined;
  /** The size of the source, if it can be read in parts. */
  bytes?: number;
  isIncremental?: boolean;
  /** The run that has moved the cursor to where this one began. */
  cursorMovedBy?: string | undefined;
  /** For each table of an export: what it has written, or in a dry run why the table needs all rows. */
  exports?: ({ rows?: number; whyIncomplete?: string | undefined } & Pick<AttemptReport, 'notes' | 'warnings'>)[];
  databaseId?: string;
  looseColumns?: LooseColumn[] | undefined;
}

export interface AttemptOutcome {
  /** The program returned neither rows nor columns, so the attempt wrote no output files. */
  hasNoFiles?: true;
  /** The attempt has only added to its instance's journal. */
  isSlice?: true;
  /** It has used work of an attempt that may have failed, so not all reads of the program were observed. */
  isResumed?: true;
  rejected?: Rejected;
  /** For Tubo: the first of the rejected rows. */
  failedRows?: UnitRange | undefined;
  report?: AttemptReport;
}

export type AttemptResult =
  | ({ instance: number; attempt: number; ok: true; table?: WrittenTable; rest?: Rest | undefined } & AttemptCounts & AttemptOutcome)
  | {
      instance: number;
      attempt: number;
      ok: false;
      ms: number;
      code: FuxiCode;
      message: string;
      /** The outputs that must be produced again after `ShuffleLost`. */
      lost?: { task: string; instances: number[] };
      isOutOfMemory?: true;
      /** For Tubo: the rows of the batch that has failed. */
      failedRows?: UnitRange | undefined;
      /** Absent if a node of an older version ran the attempt. */
      facts?: FailureFacts;
    };

/** What the workflow needs to know of a failure besides its code. The message is only for people, and may hold any text of the program. */
export interface FailureFacts {
  /** A command was killed by a signal, or has exited without a message. That has many causes, so a repetition does not indicate a bug. */
  hasNoErrorText?: boolean;
  /** A file that an earlier run has kept could not be read. */
  isKeptOutputLost?: boolean;
  suggestion?: TypeSuggestion;
  /** The failed instance, if its node has recorded the call for `job debug`. */
  recordedInstance?: number;
}

/** The files that a task has read, as ranges `[from, to)` of positions among the `count` files that came with its job (core/reuse/used-files.ts). */
export interface UsedFiles {
  count: number;
  ranges: [number, number][];
}

/**
 * The result of the activity `runBatch`. If an attempt fails, the activity fails too, so that the failure shows in Temporal's Web UI. Its
 * ApplicationFailure has the type `AttemptFailed` and carries this result as its first detail.
 */
export interface BatchResult {
  results: AttemptResult[];
  /** What the successful attempts have read. Absent if that is not known. */
  used?: UsedFiles | undefined;
}

/** Signal `partial`: the results so far, which `BatchResult` does not repeat, and the instances that were not started (`released`). */
export interface PartialSignal extends BatchResult {
  container: string;
  batch: number;
  released: number[];
  /** If set, the signal only says that the batch has begun or ended an install of libraries. */
  isInstalling?: boolean;
  /** If set, the signal only says that the running attempt leaves these units to others. */
  left?: { instance: number; attempt: number; rest: Rest };
}

/** The activity's heartbeat details: `done` attempts out of a total `of`. */
export interface BatchHeartbeat {
  done: number;
  of: number;
  running?: { instance: number; attempt: number; bytesIn: number; recordsIn: number };
}

// ---- Tubo ----

/** For logs, the handlers check the caller's rights, because only the node knows whose job a run is (tubo/log-access.ts). */
export const tuboService = defineService(TUBO_SERVICE, {
  errors: FuxiError,
  methods: {
    /** The attempts of a job run on this node. Without `runId`: all attempts that are running now. */
    attempts: idempotentMethod({
      request: z.object({
        runId: z.string().optional(),
        task: z.string().optional(),
        instance: z.int().optional(),
        limit: z.int().positive().optional(),
      }),
      response: z.object({
        /** The number of attempts with a log that are past the limit. */
        omittedLogs: z.int().optional(),
        attempts: z.array(
          z.object({
            runId: z.string(),
            task: z.string(),
            instance: z.number().int(),
            attempt: z.number().int(),
            state: z.enum(['running', 'done', 'failed', 'killed']),
            pid: z.number().int().optional(),
            job: z.string().optional(),
            startedAtMs: z.number(),
            logBytes: z.number().int(),
          }),
        ),
      }),
      access: 'identified',
    }),
    /** The standard error of one attempt: at most `length` bytes from `offset`. */
    log: idempotentMethod({
      request: z.object({
        runId: z.string(),
        task: z.string(),
        instance: z.number().int(),
        attempt: z.number().int(),
        offset: z.number().int().nonnegative(),
        length: z.number().int().positive().max(4_194_304),
      }),
      response: z.object({ totalBytes: z.number().int() }),
      replyAttachment: true,
      access: 'identified',
    }),
    /** A TaskMaster is cancelling the activity of this batch. */
    cancelBatch: idempotentMethod({
      request: z.object({ taskRunId: z.string(), container: z.string(), batch: z.int() }),
      response: z.object({}),
      access: { operation: 'admin', on: rootResourceOf('fuxi') },
    }),
    /** From FuxiMaster: this workflow has ended while it held containers here. */
    cancelRun: idempotentMethod({
      request: z.object({ taskRunId: z.string() }),
      response: z.object({}),
      access: { operation: 'peer', on: rootResourceOf('fuxi') },
    }),
    /** Waits for new output of a job run's attempts. */
    tail: idempotentMethod({ request: tailRequest, response: tailResponse, replyAttachment: true, access: 'identified' }),
  },
});

/** The functions of the workflow engine that FuxiMaster and Tubo need. `infra` implements them with a Temporal client. */
export interface WorkflowPort {
  /** `gone`: the run does not exist or has ended. */
  signal(workflowId: string, runId: string | undefined, name: string, payload: unknown): Promise<'sent' | 'gone'>;
  /** One long poll for the end of a run. @returns whether it has ended */
  pollEnd(workflowId: string, runId: string, signal: AbortSignal): Promise<boolean>;
  /** Lists the running executions of one workflow type. For jobs, `phase` limits the list to that phase. */
  listRunning(workflowType: string, phase?: JobPhase): Promise<{ workflowId: string; runId: string }[]>;
}

// ---- progress and results, as clients see them ----

export const JOB_PHASES = ['waiting', 'planning', 'running', 'publishing', 'done', 'failed', 'cancelled'] as const;
export type JobPhase = (typeof JOB_PHASES)[number];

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
  /** Set while the task waits because no node is large enough for it: describes what it needs. */
  waits?: string;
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

/** Answer of the query `progress`. */
export interface JobProgress extends JobNotes {
  name: string;
  /** The local time that the job runs for, if its document uses dates. */
  date?: string;
  /** The jobs and files that are still missing, in the phase `waiting`. */
  waitsFor?: string[];
  /** The earlier runs that this job waited for. */
  after?: EarlierRun[];
  phase: JobPhase;
  paused: boolean;
  tasks: Record<string, TaskProgress>;
  /** Directories that were or will be published. */
  outputs: string[];
  /** SQL tables and partitions that were or will be loaded, if there are any. */
  tables?: string[];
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
  /** What may make the result wrong, for each task separately. Absent if there is nothing. */
  warnings?: string[];
  outputs: { directory: string; files: number; bytes: number; records: number }[];
  tasks: Record<string, TaskProgress>;
  tables?: { table: string; partition?: Record<string, string>; rows: number }[];
  /** The rows of each task that has `result`. */
  values?: Record<string, InstanceValues[]>;
  /** By task: the instances that failed, as `mayFail` allows. */
  failed?: Record<string, FailedInstance[]>;
}
