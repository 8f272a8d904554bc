/**
 * The messages between a runner and the process that calls a user's function (`python/`, `javascript/`), as JSON lines. For each attempt the runner
 * sends a `CallRequest`. The process asks for the pieces of the input with `next`, and ends with `done` or `failed`. Rows pass through files.
 * After `{ kind: 'end' }`, the process ends as its language does, and answers `failed` for each error on the way.
 */

import type { TypedColumn } from '../../base/column-type.ts';
import type { FuxiCode, InstanceValues } from '../contract.ts';
import type { FileRow } from '../files/local-files.ts';
import type { Call } from '../files/run-units.ts';
import type { Extent } from '../files-contract.ts';

export interface CallRequest {
  /** The directory of the task's files, which `file` is relative to. */
  programDirectory: string;
  file: string;
  name: string;
  values: InstanceValues;
  /** Set if the values are a row of a task. Each value is then in the encoding of json-rows.ts. */
  valueColumns?: TypedColumn[];
  /** The environment variables that differ from attempt to attempt. They replace those of the previous one. */
  variables: Record<string, string>;
  /** The directory of the attempt's pieces and segments. */
  directory: string;
  input?: { columns: InputColumn[]; batch?: BatchLimits | undefined; files?: FileRow[] | undefined };
  /** The named inputs. Each table has its pieces in the subdirectory `table-<name>`. */
  tables: Record<string, InputColumn[]>;
  directories: Record<string, string>;
  out?: string | undefined;
  hasTree: boolean;
  /** As JSON. Set if the task has a cursor. */
  cursor?: string;
  /** The process answers at once, and then takes steps. */
  hasSteps?: true;
  hasOutput: boolean;
  /** The columns of `cache.by`, which each returned row shares with a row of its batch. */
  key?: string[] | undefined;
  /** The process asks for its `turn` before each call. */
  hasRate?: boolean;
  /** The call runs under pdb or Node's inspector. */
  hasDebugger?: boolean;
  /** How long the process waits for work that the function has left running. */
  waitMsMax: number;
  /** The key under which a Parquet segment declares its columns. */
  metadataKey: string;
  /** The valid texts of the types that are stored as text, as regular expressions by type. */
  textPatterns: Readonly<Record<string, string>>;
}

/** With `batches`, the runner chooses each call (../files/run-units.ts). The answer to `finish` is the `CallResult`, and to `probe` its `unfinished`. */
export type Step =
  | { step: 'load' | 'probe' | 'finish' }
  /** The record is appended to the file `calls`. A call that fails appends nothing. */
  | ({ step: 'call' } & Call)
  | { step: 'replay'; records: Extent[] }
  | { step: 'row'; row: number; keepsFrom: number };

export interface StepResult extends CallResult, Omit<Extent, 'path'> {
  text: string;
}

export interface InputColumn extends TypedColumn {
  /** The name in the files, if it differs. */
  key?: string;
}

export interface BatchLimits {
  rows: number;
  bytes: number;
  /** The function is called even without rows, to learn the columns of its result. */
  callsIfEmpty: boolean;
}

/** The answer to `next`, or null after the last piece: `rows` rows of a local file, after `skip` others. The next request removes the file. */
export interface LocalPiece {
  file: string;
  /** The file's name for messages. */
  source: string;
  skip: number;
  rows: number;
  /** The column that is true for deleted rows, which `skip` and `rows` don't count. */
  deleted?: string | undefined;
}

/** A file with consecutive rows of the result. It is Parquet, or JSON lines if it has `columns`. */
export interface Segment {
  file: string;
  rows: number;
  /** The uncompressed size. */
  bytes: number;
  columns?: TypedColumn[];
  lineLengthMax?: number;
}

export interface CallResult {
  kind: 'done';
  segments: Segment[];
  /** The rows of a task without output. */
  droppedRows: number;
  /** Why the result may not be what the function's author expects. */
  warnings?: string[];
  /** The next cursor as JSON. Absent if the function has ended its process instead of returning. */
  cursor?: string;
  /** What only the end of the process would complete, such as `the thread uploader`. */
  unfinished: string[];
}

export interface CallFailure {
  kind: 'failed';
  code: FuxiCode;
  headline: string;
  stack?: string;
  isOutOfMemory?: boolean;
  /** The value of a `Retry-After` that the error, or one of its causes, passes on. */
  retryAfter?: string | null | undefined;
  /** The process takes no further step. */
  isEnding?: boolean;
}

/** Asks Python's fork server for the next process. It answers `forked`, or ends. */
export type ForkRequest = Pick<CallRequest, 'programDirectory' | 'file' | 'hasOutput'>;

/** The fork server reports the exit of a task's process: a crash, or the answer to `{ kind: 'end' }`. */
export type ForkAnswer = { kind: 'forked' } | { kind: 'exited'; exitCode: number | null; signal: string | null; canFork: boolean };

export type CallAnswer = { kind: 'next'; table?: string | null } | { kind: 'turn' } | CallResult | CallFailure | ForkAnswer;
