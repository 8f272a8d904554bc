/**
 * Tasks on files, and the work that attempts save for each other.
 *
 * - A *tree* is an output of files with names of the program's choice. Each attempt uploads them as *attachments*, and its own output file is a
 *   manifest of their names and versions. So a tree is kept, skipped and compared like any other output.
 * - A task with `batches` divides each instance into *units* of whole batches, whose bounds depend only on the plan. A *slice* is a range of units.
 *   Attempts save the results of their calls in the instance's *journal*, and the last one replays them in order.
 */

import { jobDirectory } from './contract.ts';
/** The most files in one input or tree. The planner holds their names, and one call publishes them. */
export const FILES_MAX = 500_000;
/** Limits of what is on a node's disk at once: a named input, an input without `batches`, or a checkpoint. */
export const LOCAL_FILES_MAX = 10_000;
export const LOCAL_BYTES_MAX = 200 * 2 ** 30;

export const GRACE_MS_DEFAULT = 10_000;
/** A node that stops can't wait longer, because its supervisor would kill it. */
export const NODE_GRACE_MS_MAX = 30_000;
/** That time, and a little to save the last checkpoints. */
export const PROGRAMS_STOP_MS_MAX = NODE_GRACE_MS_MAX + 5_000;

/** In a run's private directory. A retry takes it over, also for unfinished tasks. */
export const SAVED_DIRECTORY = '.saved';
export const savedDirectory = (runId: string, task: string): string => `${jobDirectory(runId)}/${SAVED_DIRECTORY}/${task}`;
/** The journals and checkpoints of a task with `cache`, which later runs take over (activities/fuxi/reuse/saved-work.ts). */
export const keptWorkDirectory = (runId: string, task: string): string => `${savedDirectory(runId, task)}/work`;
export const rejectedDirectory = (runId: string, task: string): string => `${savedDirectory(runId, task)}/rejected`;

/** Attachments are in a task's saved directory, and later in its kept one: the files of its tree, and its journals or digests of keys for the next run. */
export const attachmentsIn = (directory: string, kind?: 'files' | 'journals' | 'keys'): string =>
  `${directory}/attachments${kind ? `/${kind}` : ''}`;

export interface SavedWork {
  /** Has the journal or the checkpoints of each instance. Its name depends on the task's program and inputs. */
  directory: string;
  /** Orders the runs of a job, whose attempts have the same numbers. */
  runStartMs: number;
  /** Whether a first attempt can find something there. */
  mayExist: boolean;
  /** Later runs may use it, so the node records which files the program has read (files/saved-reads.ts). */
  isKept?: true;
}

export interface NamedFile {
  /** A relative path. */
  name: string;
  size: number;
  path: string;
  /** Opening the path fails if it has another version. */
  version?: string | undefined;
  /** Changes with the bytes. */
  content: string;
}

export const bytesOfFiles = (files: readonly { size: number }[]): number => files.reduce((sum, { size }) => sum + size, 0);

/** A tree's manifest is a JSON list of these. */
export interface TreeEntry {
  name: string;
  size: number;
  version: string;
  /** The file was at the output's `at` before the program ran, and is unchanged. Each instance may list it. */
  isUnwritten?: true;
}

/** A path in the working directory, which is a directory if it ends with a slash. With a list, each file's name is its whole path. */
export type At = string | string[];

export const pathsOf = (at: At): string[] => [at].flat().map((path) => path.replace(/\/$/, ''));

export interface FixedInput {
  at: At;
  /** The last part of the path in `files`, which shows whether that names one file. */
  sourceName?: string;
}

/** The `at` of a task's named inputs and of its output. Each attempt of such a task has a container of its own. */
export interface FixedPaths {
  inputs?: Record<string, FixedInput>;
  output?: At;
}

export interface Extent {
  path: string;
  offset: number;
  length: number;
}

/** The result of the rows `[from, to)` of an instance. */
export interface SavedCall {
  from: number;
  to: number;
  /** What the program has returned, in a format that only its language reads. */
  record: Extent;
  /** The rows that it has returned, if the task has no use for them. */
  droppedRows: number;
  tree: TreeEntry[];
  /** The name and content of each input file. */
  inputs?: [string, string][] | undefined;
  /** With `cache.by`: the text and the content of each key. */
  keys?: [string, string][] | undefined;
}

/** The planned input of one instance whose rows are files. */
export interface FileRows {
  files: NamedFile[];
  /** The first row of each unit, and then the number of rows. */
  bounds: number[];
  /** The units that an earlier run has done. Set if this run's journal is kept too. */
  kept?: SavedCall[] | undefined;
}

/** The paths of lists in Pangu. Each named input is a `NamedFile[]`. `rows` is followed by `.<instance>` if the task has `batches`. */
export interface PlannedFiles {
  named: Record<string, string>;
  rows?: string;
}

export const fileRowsPath = (rows: string, isDivided: boolean, instance: number): string => `${rows}.${isDivided ? instance : 0}`;

/** How an attempt finds the rows that make a call fail. */
export interface Narrowing {
  /** The attempt fails if it rejects more rows than this number, and than this share of its instance. */
  rowsMax: number;
  share: number;
  /** How often a unit or a single row is tried, and the wait in between. */
  tries: number;
  delayMs: number;
  /** The calls go to a service, which may be down (core/node/suspect-rows.ts). */
  backsOff?: true;
}

/** The table `<task>.rejected`. A file has a `name`, and a row of a table is the JSON in `row`. */
export const REJECTED_COLUMNS = ['name', 'row', 'error'].map((name) => ({ name, type: 'VARCHAR' }));

export interface Rejected {
  count: number;
  examples: string[];
}

export interface UnitRange {
  from: number;
  to: number;
}

/** The units that an attempt leaves to others. `open` of them have no result yet, and take about `ms`. Each attempt first needs `setupMs`. */
export interface Rest extends UnitRange {
  open: number;
  ms: number;
  setupMs: number;
}

export interface SliceOrder {
  /** The attempt saves the results of these units, and writes no output. */
  slice?: UnitRange | undefined;
  /** An attempt that would take longer leaves its rest to others. */
  sliceMs?: number | undefined;
  /** The journal is the work of attempts that have succeeded, and so have reported what their program has read. */
  collects?: boolean | undefined;
}

/** The fields of a batch that this file defines. */
export interface FileSettings {
  fileInputs?: PlannedFiles;
  fixedPaths?: FixedPaths;
  /** Set if the instances are divided into units, and have journals. */
  isDivided?: true;
  narrowing?: Narrowing;
  /** The time from SIGTERM to SIGKILL. @default GRACE_MS_DEFAULT */
  graceMs?: number;
  saved?: SavedWork;
}
