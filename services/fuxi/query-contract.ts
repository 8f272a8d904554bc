/**
 * A query that was cut into *stages*. Each stage is a task with the operator `query`, and each of its instances runs the same SQL over its own part of the rows.
 * Stages exchange rows as Parquet through the shuffle.
 */
import type { SplitsFile, TableColumn } from '../datasets/contract.ts';

/** The plan of each query lies in a directory of its own below this one. */
export const QUERIES_DIRECTORY = '/.odps/queries';

/** The file in Pangu that all stages of a query read. Only services write it, so it may name any file. */
export interface QueryPlan {
  tables: Record<string, QueryTablePlan>;
  stages: QueryStage[];
  /** Stages with `instances: 'all'` have so many, and rows are sent to so many partitions. */
  partitions: number;
  /** That its SQL calls. */
  functions?: SqlFunction[];
}

/** A function that a user has written. Types are DuckDB's, such as `BIGINT`. */
export interface SqlFunction {
  /** In lower case. */
  name: string;
  parameters: { name: string; type: string }[];
  returns: string;
  language: 'python' | 'typescript';
  /** It defines a function with this name. That of TypeScript has no types any more. */
  program: string;
  /** The result is null if an argument is null, and the program is not asked. */
  isStrict: boolean;
}

/**
 * Each instance of a stage reads its own part of a table. A small table has one part, which all instances read. A range of a Parquet file counts its row groups:
 * `[file index, first group, number of groups]`.
 */
export interface QueryTablePlan extends SplitsFile {
  format: 'csv' | 'json' | 'lines' | 'parquet';
  /** Of the files, in the order of `files`. */
  sizes: number[];
  /** Of JSON: the query reads all columns. So an object with a key that is in no column makes it fail. */
  isStar?: true;
}

export interface QueryStage {
  /** A task name, such as `s3`. A stage comes after all that it reads. The last one gives the result. */
  name: string;
  instances: 'all' | 'one';
  /** One query. The tables in it are the names in `reads`. */
  sql: string;
  /** By the names that the SQL has for them. */
  reads: Record<string, StageRead>;
  /**
   * To which partition a row goes: that of the hash of these columns, counted from 0. `own`: the partition with the number of the instance. It holds for all stages
   * that read `partition`; absent if none does, and for the last stage.
   */
  sends?: number[] | 'own';
}

export type StageRead =
  | { table: string }
  /** What another stage gave: the rows of the partition with the number of this instance, or all. The columns are needed if there are no rows. */
  | { stage: string; rows: 'partition' | 'all'; columns: TableColumn[] };
