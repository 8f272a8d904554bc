/**
 * What a job keeps of its tasks, for skipping and for retries. Nothing is copied. A task's private directory moves below `KEPT_DIRECTORY` when its
 * job ends, its published files stay where they are, and an *index* lists the versions of all these files. A version is a digest of the bytes, so a
 * later run finds each file by its version, and notices if it is gone or was changed. An index can therefore be out of date, but never wrong.
 */

import { FeitianError } from '../../../base/errors.ts';
import { escapeSegment } from '../../../base/escape-segment.ts';
import type { Notes } from '../../../base/notes.ts';
import type { WrittenTable } from '../../batch-contract.ts';
import { JOBS_DIRECTORY, NO_WINNER, type Winners } from '../../contract.ts';
import type { KeptRows, Replacement } from '../../differences-contract.ts';
import type { InputFiles } from '../../keyed-query-contract.ts';
import type { EarlierRun, TaskProgress } from '../../progress-contract.ts';
import type { LoadedTable } from '../../tables-contract.ts';
import type { Job } from '../document/job.ts';
import { firstNameOf } from '../document/job-names.ts';
import { numbersIn } from '../plan/instance-ranges.ts';
import type { PlannedTask, TaskOutcome, TaskTable } from '../plan/planned-job.ts';
import type { SourceTypes } from '../plan/source-types.ts';
import type { SharedFiles } from '../plan/task-settings.ts';
import type { DependencyKey, Versions } from '../record/dependency.ts';
import type { CacheScope } from './call-cache.ts';

export const KEPT_DIRECTORY = `${JOBS_DIRECTORY}/kept`;
/** Days after its last use until a kept output expires. Long enough for a weekly job to miss one run. */
export const KEPT_DAYS = 15;

/**
 * What only a retry may reuse, by the id of the failed run: the output of tasks that are never skipped, and shuffle data. Repeating such a task may
 * repeat its effects, so no group's quota covers this directory, and nothing is evicted from it early.
 */
export const FAILED_JOBS_DIRECTORY = `${KEPT_DIRECTORY}/.failed`;
/** Releases before 0.3 keep failed runs here. */
export const OLD_FAILED_DIRECTORY = `${JOBS_DIRECTORY}/failed`;
/** A file for each trial, named for its run. Its outputs stay in the run's private directory. */
export const TRIALS_DIRECTORY = `${KEPT_DIRECTORY}/.trials`;
export const FAILED_KEPT_MS = 24 * 3_600_000;

/** The subdirectory of a run's private directory for long lists of versions. A retry needs them after the directory of their task has moved. */
export const VERSION_LISTS_DIRECTORY = '.versions';

/** A quota on the directory of a group limits what its jobs keep. Names with a leading dot are the cluster's own. */
export const keptDirectoryOf = (job: Pick<Job, 'quotaGroup' | 'name' | 'renamedFrom'>): string =>
  `${KEPT_DIRECTORY}/${escapeSegment(job.quotaGroup).replaceAll('/', '%2F').replace(/^\./, '%2E')}/${firstNameOf(job)}`;

/** Where the private directory of a task goes. */
export const keptTaskDirectory = (keptDirectory: string, runId: string, task: string): string => `${keptDirectory}/${runId}.${task}`;

/** Whether an error, or one of its causes, is the failure to read a kept file. */
export function isAboutKeptFile(error: unknown): boolean {
  if (!(error instanceof FeitianError)) return false;
  return String(error.details.path).includes(`${KEPT_DIRECTORY}/`) || isAboutKeptFile(error.cause);
}

/** The version of an instance's file. Null if the instance gave no file, and false if it has to run. */
export type KeptVersion = string | null | false;

/** Where an output's files are published, or those that its manifests list. */
interface KeptPlace {
  destination?: string;
  /** In the directory of a SQL table, which has all its past versions too: a name that sorts before those of the files. */
  after?: string | undefined;
  tree?: string;
}

export interface KeptFiles extends KeptRows {
  /** The kept directories of the task that have these files. */
  directories: string[];
  /** By position among the task's outputs. A shuffle is not kept, and has null. */
  outputs: ((KeptPlace & { versions: KeptVersion[] }) | null)[];
}

/** The files, or the Pangu path of a JSON file that lists them. */
export type StoredFiles = KeptFiles | string;

/** What identifies a task's work: if all of it is equal, so is the output. */
export interface TaskKey {
  /** Its record: the versions of its definition, programs and inputs. */
  versions: Versions;
  /** For a task whose instances can be skipped one by one: a hash for each, or the Pangu path of a JSON file with them. */
  instances?: string[] | string;
  /** Follows from `versions`. It is kept because a skipped task does not open its files. */
  sourceTypes?: SourceTypes | undefined;
  byKey?: KeyedTable | undefined;
  /** For a query with `cache.by`: by keyed input, or the Pangu path of a JSON file with them. */
  inputFiles?: Record<string, InputFiles> | string;
}

/** What the table of a task with `cache.by` was made from. */
export interface KeyedTable {
  /** Hashes of the input's columns, and of the files of digests. */
  columns: string;
  digests: string;
  /** The hash of the calls' record. Release 0.4 has the next two in its place: a hash of their definition, and the input's keys in `versions`. */
  program?: string;
  calls?: string;
  inputNames?: DependencyKey[];
  /** The call cache has got all its results. */
  isCached?: boolean;
}

/** Its notes, such as what was guessed about its input, hold for a skipped task too. */
export interface KeptTask extends Notes {
  key: Omit<TaskKey, 'instances' | 'inputFiles'> & { instances?: string[]; inputFiles?: Record<string, InputFiles> };
  /** The run that last ran the task, or some of its instances. */
  madeBy: EarlierRun;
  files: KeptFiles;
  counts: Pick<TaskProgress, 'instances' | 'bytesOut' | 'recordsOut'>;
  /** The instances that failed, as `mayFail` allows. */
  failed?: number[];
}

/** By task name. */
export type KeptIndex = Record<string, KeptTask>;

/** A job's kept directory, and the paths of the indexes that a run reads and updates. */
export interface KeptScope {
  directory: string;
  indexes: string[];
  /** `prefix` begins the paths of saved work. A fresh run takes only that of the run which it `continues`. Plans before 0.4 have none. */
  saving?: { prefix: string; continues?: string | undefined };
  /** Set if a task has `cache.by`. Plans before 0.5 have none. */
  cache?: CacheScope | undefined;
}

/** What a run takes from an earlier one. Instances are listed as ranges `[from, to)`. */
export interface Reuse extends Pick<KeptTask, 'madeBy' | 'counts'>, Pick<TaskOutcome, 'used'> {
  files: StoredFiles;
  toRun: [number, number][];
  /** The reused instances that have no file. */
  empty: [number, number][];
  /** Set if `madeBy` has put the table together from earlier files and new ones. `changes` is the Pangu path of a description for its load. */
  assembled?: { changes?: string | undefined; load?: StagedChanges };
}

/** The load that has the changes of a task's SQL table. The task's table is the files that the SQL table has after it. */
export interface StagedChanges {
  loaded: LoadedTable;
  replacement: Replacement;
}

/** The part of a task's plan that concerns skipping. A task that always runs has none. */
export interface Skipping extends Notes {
  /** The task runs even if it is unchanged. */
  isFresh?: true;
  /** Absent while the task is deferred, and if an input has no version. Its output is kept under this key. */
  key?: TaskKey;
  reuse?: Reuse;
  /** Set if it takes single calls or keys from an earlier run. `directories` are the kept ones with their output files. */
  calls?: Pick<TaskOutcome, 'used'> & { files: number; directories: string[] };
  /** With `cache`, what the task has finished outlasts a failure of its run. `found`: an earlier run has left some. */
  savedWork?: 'none' | 'found';
  /** For people, such as `runs again: clean.py changed`. Absent for a task's first run. */
  because?: string;
}

export const isSkipped = (skipping: Pick<Skipping, 'reuse'> | undefined): boolean =>
  skipping?.reuse?.toRun.length === 0 && !skipping.reuse.assembled;

/** Only the commit of its own run can keep the files of such a load. */
export const stagedChangesOf = (skipping: Pick<Skipping, 'reuse'> | undefined): StagedChanges | undefined =>
  skipping?.reuse?.assembled?.load;

/** The id of the run in which a finished task of the run `runId` last ran. */
export const lastRunOf = (skipping: Skipping | undefined, runId: string): string =>
  isSkipped(skipping) ? skipping!.reuse!.madeBy.runId : runId;

/** The winners of a task before any of its instances has run. */
export function winnersOfReuse({ instances, skipping }: PlannedTask): Winners {
  const empty = numbersIn(skipping?.reuse?.empty ?? []);
  return { instances, first: 1, exceptions: Object.fromEntries(empty.map((instance) => [instance, NO_WINNER])) };
}

/** A finished task whose output is to be kept. `outputs` is as in `KeptFiles`. */
export interface TaskToKeep
  extends Pick<KeptTask, 'counts' | 'failed' | keyof Notes>,
    Pick<Skipping, 'reuse' | 'calls'>,
    Pick<KeptRows, 'rowsVersion' | 'stored'>,
    Pick<TaskOutcome, 'used'> {
  task: string;
  key: TaskKey;
  winners: Winners;
  outputs: (KeptPlace | null)[];
  /** Set if its only output is a table that its attempt has described. */
  written?: WrittenTable | undefined;
  /** Set if the task has not finished: the instances that are left, as ranges. */
  open?: [number, number][];
  /** Checks without an attempt have no directory. */
  hasPassed?: true | undefined;
}

export interface IndexRequest {
  runId: string;
  scope: KeptScope;
  tasks: TaskToKeep[];
  shared?: SharedFiles;
}

/** Records that publishing moves the files of a task's table to a SQL table, so that later runs look for them there. */
export const withMovedTable = (
  request: IndexRequest,
  { task, position }: TaskTable,
  { movesTo: destination, namesAfter: after }: LoadedTable,
): IndexRequest => ({
  ...request,
  tasks: request.tasks.map((each) =>
    each.task === task ? { ...each, outputs: each.outputs.map((output, i) => (i === position ? { destination, after } : output)) } : each,
  ),
});

export interface IndexedOutputs {
  /** By task: where later runs find its files. */
  files: Record<string, StoredFiles>;
  /** Why the indexes could not be written. */
  problem?: string;
}

/** The runner ends the version of a file with the number of its records. */
export const recordsOfVersion = (version: string): number => Number(version.slice(version.lastIndexOf('.') + 1));
