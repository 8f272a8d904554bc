/**
 * `feitian/pipeline`: steps on tables, for Temporal workflows. The steps that a workflow makes before its next `await` run as one job.
 *
 *     export async function daily({ date }: Run) {
 *       const scored = await python('score.py#score', { input: table(`/orders/${date}/*.csv`) });
 *       await sql`select city, sum(amount) as total from ${scored} group by city`.publish({ table: 'totals', partition: { day: date } });
 *     }
 */
import type { JobDocument, JobInput, JobOutput, JobProgram, JobTask, JobValue } from '../job-document.d.ts';

/** The argument of a pipeline's workflow. */
export interface Run<Parameter extends string = string> {
  /** The day that the run is for, such as `2026-01-31`. */
  date: string;
  /** The local time that it is for, such as `02:15`. */
  time: string;
  parameters: Record<Parameter, string>;
}

/** The type of `export const config`, which `feitian pipeline` reads. The default `name` is that of the workflow. */
export type PipelineConfig = Partial<
  Omit<
    JobDocument,
    | 'tasks'
    | 'renamedFrom'
    | 'models'
    | 'selection'
    | 'readsTrials'
    | 'pipes'
    | 'pipeline'
    | 'partOf'
    | 'valuesFrom'
    | 'appendsOnce'
    | 'supersedes'
    | 'cleared'
    | 'files'
    | 'programs'
    | 'date'
    | 'fresh'
    | 'rebuild'
    | 'acceptRows'
    | 'retryOf'
    | 'trial'
    | 'promotes'
    | 'submitter'
  >
>;

declare const FILES: unique symbol;

/** A reference to files that a program opens by itself. */
export interface Files {
  readonly [FILES]: true;
  /** Among a step's `inputs`: puts the files at this path of the project. */
  at(path: string | string[]): Files;
}

/** A reference to rows in the cluster. */
export interface Table {
  /** Reads up to 1,000 rows and 16 KiB into the workflow. */
  rows<Row = Record<string, JobValue>>(): Promise<Row[]>;
  /** Reads the value of a table that has one row and one column. */
  value<Value = JobValue>(): Promise<Value>;
  /** Writes the rows to a directory, a prefix of objects, a SQL table or a partition. */
  publish(output: string | Omit<JobOutput, 'files'>): Promise<void>;
  /** What a step with an `output` has written. */
  files(): Files;
}

/** A task that is about to run. Other steps can read it at once, and `await` waits for its job. */
export interface Step extends Table, PromiseLike<Table> {
  /** Adds options. Call it before the next `await`. */
  with(options: StepOptions): Step;
  /** The rows or files that `mayFail` has let it go on without. Call it before the next `await`. */
  rejected(): Step;
}

/** The fields of a task. */
export interface StepOptions extends Omit<JobTask, 'run' | 'input' | 'inputs' | 'output' | 'forEach' | 'result' | 'needs' | 'when'> {
  /** The name of the task, which must be unique in the run. A `cursor` needs one. @default the program's name and a number, such as `score-1` */
  name?: string;
  input?: Table | Files;
  inputs?: Record<string, Table | Files>;
  /** The step publishes the files that it writes to `out` or to the path `at`, and gives no table. */
  output?: { files: string; at?: string | string[]; overwrite?: boolean };
  /** JSON text keeps numbers that JavaScript lacks, as in '[0.5, 1.0]'. */
  forEach?: Table | string | JobValue[] | Record<string, JobValue[]>;
}

export type SqlValue = string | number | bigint | boolean | null | Date | readonly SqlValue[];

/** Files or objects by their path, or a SQL table as `{ table, partition }`. Each step reads them as they are when it starts. */
export declare function table(source: string | JobInput): Table;

/** As the `input` of a step, these files are its rows. Among its `inputs`, they are a directory. */
export declare function files(pattern: string): Files;

/** A query. An interpolated value is a table or a constant, and never SQL text. */
export declare function sql(text: TemplateStringsArray, ...values: (Table | SqlValue)[]): Step;

/** @param entry `<file>.py#<function or class>` */
export declare function python(entry: string, options?: StepOptions): Step;

/** @param entry `<file>.ts#<function or class>` */
export declare function typescript(entry: string, options?: StepOptions): Step;

/** A program and its arguments. It reads a table with `stdin`, and gives one with `stdout`. */
export declare function command(args: string[], options?: StepOptions & Pick<JobProgram, 'stdin' | 'stdout'>): Step;

/** Sets fields of the jobs that this workflow starts from now on. In a worker of your own, it supplies the programs. */
export declare function configure(
  fields: Partial<
    Pick<
      JobDocument,
      | 'name'
      | 'user'
      | 'quotaGroup'
      | 'priority'
      | 'date'
      | 'timezone'
      | 'parameters'
      | 'files'
      | 'programs'
      | 'requirements'
      | 'supersedes'
      | 'cleared'
    >
  >,
): void;
