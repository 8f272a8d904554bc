/** The activity `runBatch`: what a TaskMaster asks of a container, and what its attempts report. */

import type { LooseColumn } from '../connections/keys-contract.ts';
import type { SplitsFile, TableReading, TypeSuggestion } from '../datasets/contract.ts';
import type { LibraryRequest } from '../libraries/contract.ts';
import type { Container, FuxiCode, InstanceValues, Program, ProgramOf, Resources, SideInputs, TaskInput, TaskOutput } from './contract.ts';
import { jobDirectory } from './contract.ts';
import type { InputRight } from './debug-contract.ts';
import type { FileSettings, Rejected, Rest, SliceOrder, UnitRange } from './files-contract.ts';
import type { MirroredTable } from './mirror-contract.ts';
import type { BuiltTable, TableProgress } from './progress-contract.ts';
import type { AttemptWait } from './wait-contract.ts';

export interface BatchRequest extends FileSettings {
  job: { workflowId: string; runId: string; name: string; renamedFrom?: string[]; user: string; quotaGroup?: string };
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
  checks?: OwnChecks;
  /** Only the first attempt runs them, in this order. A node may ignore them, since they then get attempts of their own. */
  followers?: Follower[];
  /** Set if the program calls a service, and backs off when that fails. By connection with a rate: the least time between two calls. */
  callIntervalsMs?: Record<string, number>;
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

/** The query of a task's checks, and its names for the task's table. A node may ignore it, since the checks then run as a task. */
export interface OwnChecks {
  sql: string;
  tables: string[];
}

/** A small query that runs in the attempt of another one (core/job-master/query-batch.ts). */
export interface Follower {
  task: string;
  program: ProgramOf<'sql'>;
  /** Its tables that exist already, with the main one as `input`. */
  inputs: SideInputs;
  /** Its other tables: the leader or the earlier follower that writes each. */
  sources: Record<string, string>;
  checks?: OwnChecks | undefined;
}

/** Has a file for each follower, named for its task, until the job adopts it. */
export const followersDirectory = (runId: string, leader: string): string => `${jobDirectory(runId)}/.followers.${leader}`;

export interface FollowerResult extends AttemptCounts {
  task: string;
  /** That of its file. */
  version: string;
  table: WrittenTable | undefined;
  report: AttemptReport | undefined;
}

export interface FollowersOutcome {
  results: FollowerResult[];
  /** The followers whose query has failed, or was too slow or too large. */
  failed: string[];
  /** The batch has used up its time or memory. */
  isCutShort: boolean;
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
  /** Absent if a node of a release before 0.4 wrote it. */
  version?: string | undefined;
  hasPassedChecks?: boolean;
}

export const splitsOfTable = (path: string, { id, size, reading }: WrittenTable): SplitsFile => ({
  files: [path],
  versions: [id],
  instances: [[[0, 0, size]]],
  table: reading,
});

export const inputOfTable = (path: string, table: WrittenTable): SideInputs[string] & { splits: SplitsFile } => ({
  kind: 'files',
  format: { kind: 'parquet' },
  splits: { ...splitsOfTable(path, table), hasAllColumns: true },
});

/** What instance 0 of a task with a connection or a cursor tells its job. */
export interface AttemptReport {
  notes?: string[];
  /** Those of the `notes` that say why a result may be wrong. */
  warnings?: string[] | undefined;
  /** The size of the source, if it can be read in parts. */
  bytes?: number;
  /** What a mirror would copy, packed (connections/source-catalogue.ts). */
  catalogue?: string;
  isIncremental?: boolean;
  /** The run that has moved the cursor to where this one began. */
  cursorMovedBy?: string | undefined;
  /** For each table of an export: what it has written, or in a dry run why the table needs all rows. */
  exports?: ({ rows?: number; whyIncomplete?: string | undefined } & Pick<AttemptReport, 'notes' | 'warnings'>)[];
  databaseId?: string;
  looseColumns?: LooseColumn[] | undefined;
  /** The tables of a mirror. The workflow adds them. */
  mirrored?: MirroredTable[];
  /** The same for any other task that publishes a schema. */
  built?: BuiltTable[];
  /** The attempt has stopped, because it needs inputs that it was not given. Its kind says how the task goes on. */
  lacksInputs?: true;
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
  followed?: FollowersOutcome;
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
      facts?: FailureFacts;
    };

/** What the workflow needs to know of a failure besides its code. The message is only for people, and may hold any text of the program. */
export interface FailureFacts {
  /** A command was killed by a signal, or has exited without a message. That has many causes, so a repetition does not indicate a bug. */
  hasNoErrorText?: boolean;
  /** A file that an earlier run has kept could not be read. */
  isKeptOutputLost?: boolean;
  /** The attempt has saved the results of calls before it failed. */
  hasProgressed?: boolean | undefined;
  suggestion?: TypeSuggestion;
  /** The failed instance, if its node has recorded the call for `job debug`. */
  recordedInstance?: number;
  /** The first line of the error, without the task, instance, attempt and node that the failure's message adds. */
  cause?: string;
  /** For failed checks: the request for lineage's `checkExamples`. */
  examplesOf?: { runId: string; task: string };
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
  /** Says more about that wait, or reports one for a lock. It always comes with `isInstalling`. */
  wait?: AttemptWait;
  /** If set, the signal only says that the running attempt leaves these units to others. */
  left?: { instance: number; attempt: number; rest: Rest };
  /** If set, the signal only says how far an attempt is with the tables of its schema. */
  mirrored?: TableProgress;
  /** If set, the signal only has this warning for the job. */
  warning?: { task: string; text: string };
}

/** The activity's heartbeat details: `done` attempts out of a total `of`. */
export interface BatchHeartbeat {
  done: number;
  of: number;
  running?: { instance: number; attempt: number; bytesIn: number; recordsIn: number };
}
