/**
 * Jobs from TypeScript: `job()` makes a job document, and the types are for programs that run as a `module` or a function. A program writes
 * `import type { MapProgram } from 'feitian/sdk'`; no code of Feitian is loaded into it.
 *
 * Keys, values and records are bytes. A program may keep a record, a `Buffer` or a range that it was given: its contents never change. `Values`
 * can be read only until `reduce` has returned.
 */

/// <reference types="node" />

import type { JobDocument, JobFileDestination, JobFileSource, JobPipe, JobTask } from './job-document.d.ts';

export type * from './job-document.d.ts';

/**
 * Makes a job document, which any Temporal client can start:
 *
 *     const sales = job('sales', { timezone: 'Europe/Berlin' })
 *       .task('orders', { run: { sql: "from '/orders/{date}/*.csv' where amount > 0" } })
 *       .task('totals', { run: { sql: 'select city, sum(amount) as total from orders group by city' }, output: { table: 'totals' } });
 *     await client.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId: 'sales', args: [sales] });
 */
export declare function job(name: string, options?: JobOptions): JobBuilder;

export type JobOptions = Omit<JobDocument, 'name' | 'tasks' | 'pipes'>;

export type PanguPath = `pangu://${string}`;
/** A path in a host directory that all nodes share, such as an NFS mount. */
export type SharedPath = `file:///${string}`;
/** Objects in a bucket of the cluster. */
export type ObjectPath = `oss://${string}`;
export type FilePath = PanguPath | SharedPath | ObjectPath;

/** Options of `pipe`: the fields of its file source or destination, or those of the pipe itself if it connects two tasks. */
export type PipeOptions<From, To> = From extends FilePath
  ? Omit<JobFileSource, 'filePattern'>
  : To extends FilePath
    ? Omit<JobFileDestination, 'filePattern'>
    : Omit<JobPipe, 'source' | 'destination'>;

/** `Tasks`: names of the tasks so far. A pipe can only name these. */
export interface JobBuilder<Tasks extends string = never> extends JobDocument {
  task<Name extends string>(name: Name, task: JobTask): JobBuilder<Tasks | Name>;
  /**
   * A pipe from files or a task to a task, or from a task to a directory. Between two tasks, `shuffle` is `hash` unless given; to pass a table,
   * set the reader's `input` instead. Files can also go to a side input, such as `map:names`.
   */
  pipe<From extends Tasks | FilePath, To extends Tasks | `${Tasks}:${string}` | FilePath>(
    from: From,
    to: To,
    options?: PipeOptions<From, To>,
  ): this;
}

/** Text is written as UTF-8. */
export type Bytes = string | Uint8Array;
/** A number is written in decimal. */
export type Value = Bytes | number;

/**
 * Writes one record to the output. If another task reads the output, that task gets all records with the same key together. If it is the job's
 * output, the record is written as the line `key\tvalue\n`, or `key\n` without a value.
 *
 * `emit` never waits. A program that emits many records for a single input record should call `await context.drain()` now and then.
 * The attempt fails if `emit` is called after the program's last function has returned.
 */
export interface Emit {
  (key: Bytes, value?: Value): void;
  /** The same for a key in `buffer`, from `start` up to but not including `end`. It allocates no memory. */
  range(buffer: Uint8Array, start: number, end: number, value?: Value): void;
}

/** One line without its `\n`, one fixed-length record, or a whole file. */
export interface InputRecord {
  /** The record is `buffer` from `start` up to but not including `end`. */
  readonly buffer: Uint8Array;
  readonly start: number;
  readonly end: number;
  bytes(): Buffer;
  /** Fails the attempt if the record is not UTF-8. Lines in another encoding need the input's option `encoding`. */
  toString(): string;
}

/** The values of one key. They are read on demand and can be iterated only once. */
export interface Values extends Iterable<Buffer> {
  /** The sum of all values that were not read yet. They must be whole numbers in decimal. */
  sum(): number;
}

export interface ProgramContext {
  readonly job: string;
  readonly task: string;
  readonly instance: number;
  readonly attempt: number;
  readonly node: string;
  /** The path of the file in Pangu, or `file:///…`. Only the format `file` sets it. */
  readonly input?: string;
  /** Waits until the output has taken what was emitted so far, so that it no longer fills memory. */
  drain(): Promise<void>;
}

interface Hooks {
  /** Called before the first record of an attempt. */
  setup?(context: ProgramContext): void | Promise<void>;
  /** Called after the last record. It may still emit. */
  finish?(emit: Emit, context: ProgramContext): void | Promise<void>;
}

/** The program of a task that reads files. */
export interface MapProgram extends Hooks {
  map(record: InputRecord, emit: Emit, context: ProgramContext): void | Promise<void>;
  /**
   * Combines several values of one key into one before they are sent over the network. `'sum'` adds them up; they must be whole numbers.
   * A function gets some of a key's values, which may include its own earlier results.
   */
  combine?: 'sum' | ((key: Buffer, values: Values) => Value);
}

/** The program of a task that reads the output of other tasks. Keys come in byte order. */
export interface ReduceProgram extends Hooks {
  reduce(key: Buffer, values: Values, emit: Emit, context: ProgramContext): void | Promise<void>;
}

/** The program of a task without input. */
export interface SourceProgram extends Hooks {
  run(emit: Emit, context: ProgramContext): void | Promise<void>;
  combine?: MapProgram['combine'];
}

export type ModuleProgram = MapProgram | ReduceProgram | SourceProgram;

/** A value of a table. The page "Functions on tables" of the manual lists the value for each SQL type. */
export type Cell = null | boolean | number | bigint | string | Date | Uint8Array | Cell[] | Map<Cell, Cell> | { [field: string]: Cell };
export type Row = Record<string, Cell>;

/** What a function may return or yield: rows, alone or in arrays. */
export type Rows<Output = Row> = Output | Iterable<Output | Output[]> | AsyncIterable<Output | Output[]> | null | undefined;
type FunctionResult<Output> = Rows<Output> | Promise<Rows<Output>> | void | Promise<void>;

/** The values that `forEach` gives to an instance, by name. */
export type EachValues = Record<string, unknown>;

/** The function of a task with input. It gets all rows, or one batch of them. A class has it as its method `run`. */
export type TableFunction<Input = Row, Output = Row, Each = EachValues> = (rows: Input[], values: Each) => FunctionResult<Output>;

/** The function of a task without input. */
export type SourceFunction<Output = Row, Each = EachValues> = (values: Each) => FunctionResult<Output>;
