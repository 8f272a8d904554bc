/**
 * The plan of an SQL query that ODPS has split into *stages*. Each stage is a task with the operator `query`, and each of its instances runs the same
 * SQL over its own part of the rows. Stages exchange rows as Parquet through the shuffle.
 */

import type { QueryText, SplitsFile, TableColumn } from '../datasets/contract.ts';

/** Each query has a subdirectory here for its plan. */
export const QUERIES_DIRECTORY = '/.odps/queries';

/** The memory that a container needs for each thread of an `unsplit` stage, so that DuckDB can spill. */
export const UNSPLIT_THREAD_MIB = 512;

/** The plan, stored as a file in Pangu that all stages read. Only services write it, so the file paths in it are trusted. */
export interface QueryPlan {
  tables: Record<string, QueryTablePlan>;
  stages: QueryStage[];
  /** Number of shuffle partitions, and of the parts of large tables. */
  partitions: number;
  /** The most input for one instance. If it is set, a stage that reads only other stages gets its `shares` when these are done. */
  partBytes?: number;
  /** The user-defined functions that the query calls. */
  functions?: SqlFunction[];
}

/** The query of a task. Its views and functions are added when the task is planned. */
export interface SqlProgram extends QueryText {
  functions?: SqlFunction[];
}

/** A user-defined function. Types are DuckDB's, such as `BIGINT`. */
export interface SqlFunction {
  /** In lower case. */
  name: string;
  parameters: { name: string; type: string }[];
  returns: string;
  language: 'python' | 'typescript';
  /** Source code that defines a function called `name`. TypeScript is stored with its types stripped. */
  program: string;
  /** If true, a null argument gives a null result without calling the program. */
  isStrict: boolean;
}

/**
 * A table, divided into one part per instance; a small table has one part, which all instances read. For Parquet, the ranges of a part count row
 * groups: `[file index, first group, number of groups]`.
 */
export interface QueryTablePlan extends SplitsFile {
  format: 'csv' | 'json' | 'lines' | 'parquet';
  /** File sizes in bytes, in the order of `files`. */
  sizes: number[];
  /** For JSON: the query selects all columns, so an object with a key that matches no column fails it. */
  isStar?: true;
  /** For JSON: the columns that the query names, in lowercase. A nested key that their types lack fails it. */
  namedColumns?: string[] | undefined;
}

export interface QueryStage {
  /** A task name, such as `s3`. Stages are in topological order, and the last one produces the result. */
  name: string;
  instances: 'all' | 'one';
  /** One query. The tables in it are the names in `reads`. */
  sql: string;
  /** The inputs of the stage, by their table names in the SQL. */
  reads: Record<string, StageRead>;
  /**
   * How output rows are partitioned: by the hash of these columns (counted from 0), or `own` for the partition with the instance's number, or by a
   * `column` that has the partition's number. Absent if no later stage reads this one with `rows: 'partition'`.
   */
  sends?: number[] | 'own' | { column: number };
  /** What each of `all` instances reads. @default the partition with its number */
  shares?: StageShare[];
  /** The `reads` whose rows may be divided in any way among instances, if each of these gets the whole partition of the other reads. */
  divisible?: string[];
  /** For the first step of an aggregation: a query that passes each row on as a group of its own, and one for the hash of each row's group. */
  unaggregated?: { sql: string; groups: string };
  /** Set if this stage is a whole query that would otherwise be split. Its threads may exceed its container's CPUs. */
  unsplit?: { threads: number };
  /** Instead of `sql`, each instance does ODPS's `work` on its files. It writes a SQL table's files below `directory`, and its output lists them. */
  writes?: { directory: string; work: unknown };
}

/** The partitions `[from, to)`. With `slice`, only what the upstream instances `[from, to)` have written of one read. */
export interface StageShare {
  from: number;
  to: number;
  slice?: { read: string; from: number; to: number };
}

export type StageRead =
  | { table: string }
  /** Output of another stage: this instance's share, or all rows. `columns` is needed if there are no rows. */
  | { stage: string; rows: 'partition' | 'all'; columns: TableColumn[] };
