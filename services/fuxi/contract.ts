/**
 * Types and names shared by workflows, activities, FuxiMaster, Tubo and programs in containers.
 *
 * - A *job* is a DAG of *tasks*. A task has many *instances*, and each instance is run in one or more *attempts*. *Pipes* carry data between tasks
 *   and files.
 * - A *container* is a share of one node (cpu, memory) that FuxiMaster has granted to one TaskMaster. It runs one attempt at a time.
 * - A *batch* is the list of attempts that one activity runs, one after the other, in one container.
 *
 * Payloads carry paths of files in Pangu, never the data itself.
 */

import { FeitianError } from '../base/errors.ts';
import type { InputFormat, RecordFormat, Splits, TableFormat, TextFormat } from '../datasets/contract.ts';
import type { ConnectionProgram } from './connections-contract.ts';
import type { SortOrder } from './core/document/sort-options.ts';
import type { JobPhase } from './progress-contract.ts';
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
/** The command of the task that fetches a source (source-contract.ts). A node runs its own `feitian pack-source` for it. */
export const PACK_SOURCE_COMMAND = 'feitian:pack-source';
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

/** Search attributes of jobs and their types. A cluster registers them with Temporal when it starts. */
export const SEARCH_ATTRIBUTES = {
  FeitianJobName: 'KEYWORD',
  FeitianUser: 'KEYWORD',
  FeitianQuotaGroup: 'KEYWORD',
  FeitianPriority: 'INT',
  FeitianPhase: 'KEYWORD',
} as const;

/** A Keyword: the `WaitKind` of a job that has made no progress for some seconds. Workers register it, and a namespace may lack it. */
export const WAITS_FOR_ATTRIBUTE = 'FeitianWaitsFor';

/** Names of workflow signals. Callers in other languages use the same names. */
export const SIGNALS = {
  grant: 'grant',
  containersLost: 'containersLost',
  giveBack: 'giveBack',
  resync: 'resync',
  waiting: 'waiting',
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

export type Program = CommandProgram | FunctionProgram | { kind: 'module'; module: string } | ({ kind: 'sql' } & SqlProgram) | Operator;

export type ProgramOf<Kind extends Program['kind']> = Program & { kind: Kind };

/** A built-in program. */
export type Operator = SortProgram | CopyProgram | PartitionProgram | ConnectionProgram | QueryProgram;

export const USER_KINDS = ['command', 'function', 'module', 'sql'] as const;
export const isOperator = (program: Program): program is Operator => !USER_KINDS.some((kind) => kind === program.kind);
export const usesConnection = (program: Program): program is ConnectionProgram =>
  ['probe', 'extract', 'export', 'mirror'].includes(program.kind);

/** With `stdin` or `stdout`, the command reads or writes a table in that format, instead of lines or key-value records. */
export interface CommandProgram {
  kind: 'command';
  command: string[];
  stdin?: TextFormat;
  stdout?: TextFormat;
}

/** A user's function or class that takes a table and returns one. */
export interface FunctionProgram {
  kind: 'function';
  /** `<file>#<name>` */
  function: string;
  language: 'python' | 'typescript';
  /** The function is called for each batch of at most this many rows. @default it is called once, with all rows */
  batchRows?: number;
  /** It takes a cursor, and returns the next one beside its rows. */
  hasCursor?: true;
  /** Set for the calls of a task with `cache.by` (core/plan/key-stages.ts). */
  key?: string[];
  /** With `key`, in place of calls: the Pangu path of `GivenJournals`. */
  recovers?: string;
}

export type JsonValue = null | boolean | number | string | JsonValue[] | { [key: string]: JsonValue };
/** The values that `forEach` gives to one instance, by name. */
export type InstanceValues = Record<string, JsonValue>;

/** The operator `sort` is two tasks: `sort` sorts the parts of the input, and `merge` merges them. */
export interface SortProgram {
  kind: 'sort' | 'merge';
  order: SortOrder;
  format: RecordFormat;
}

/** Copies the files of the task's input to the directory `to`, in Pangu or outside. */
export interface CopyProgram {
  kind: 'copy';
  to: string;
  overwrite: boolean;
}

/** Writes the records of a shuffle to files as they are. */
export interface PartitionProgram {
  kind: 'partition';
}

/** Runs one stage of a query (query-contract.ts). */
export interface QueryProgram {
  kind: 'query';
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
  /** Its node is a compute host, whose loss is no failure. */
  isCompute?: boolean | undefined;
}

/** The functions of the workflow engine that FuxiMaster and Tubo need. `infra` implements them with a Temporal client. */
export interface WorkflowPort {
  /** `gone`: the run does not exist or has ended. */
  signal(workflowId: string, runId: string | undefined, name: string, payload: unknown): Promise<'sent' | 'gone'>;
  /** One long poll for the end of a run. @returns whether it has ended */
  pollEnd(workflowId: string, runId: string, signal: AbortSignal): Promise<boolean>;
  /** Lists the running executions of one workflow type. For jobs, `phase` limits the list to that phase. */
  listRunning(workflowType: string, phase?: JobPhase): Promise<{ workflowId: string; runId: string }[]>;
}
