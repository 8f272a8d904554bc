/** The interfaces through which the activities that plan a job analyse its SQL tasks and cut them into stages. */

import type { DuckDBConnection } from '@duckdb/node-api';
import type { Problem } from '../base/problems.ts';
import type { QueryText, RepeatOptions, SplitsFile, TableColumn, TableFormat, TableOptions, TableReading } from '../datasets/contract.ts';
import type { RowMapping, TracedRows } from '../datasets/row-mapping-contract.ts';
import type { InstanceValues } from './contract.ts';
import type { Job, SqlTableSource } from './core/document/job.ts';
import type { JobLinks } from './core/document/link-tables.ts';
import type { RowGroupSize } from './core/plan/row-ranges.ts';
import type { QueryPlan, QueryTablePlan, SqlProgram } from './query-contract.ts';
import type { NamedPath } from './tables-contract.ts';

/** Files of an input, as the plan of a job lists them. */
export interface TableInput extends Pick<SplitsFile, 'files' | 'versions'> {
  sizes: readonly number[];
  format: TableFormat;
  options?: TableOptions;
}

export interface ContainerSize {
  cpu: number;
  memoryMiB: number;
}

export interface Capacity {
  /** How many containers the nodes can run at once. */
  slots: number;
  /** How many of them compute at once without slowing each other: fewer than `slots` if nodes share cores. At least 1. */
  cores: number;
  /** The memory that every node has for each of its CPUs. */
  slotMiB: number;
  /** The largest container that is free now. */
  largest: ContainerSize;
  /** If all nodes share the same cores and lend them: how many are free for the threads of one container. */
  sharedCores?: number;
  /** Labels or a quota group may deny the task the `largest` container. It then gets that of its document. */
  mayGetLess?: boolean;
}

/** The query of a task, with its input and side inputs. */
export interface TaskQuery extends SqlProgram {
  tables: {
    name: string;
    format: QueryTablePlan['format'];
    files: { path: string; size: number; version?: string }[];
    reading: TableReading;
  }[];
  /** The most input bytes per instance, if the query is cut into stages. */
  partBytes: number;
  /** Absent if `partBytes` alone decides the instances. */
  capacity?: Capacity;
  /** Several instances may write the result. */
  allowsParts?: boolean;
  /** A plan is wanted even for one instance, so that it fetches only the row groups that the query needs. */
  wantsRowGroupPruning?: true;
}

/** The result of splitting a query into stages. Without `plan`, one instance runs it; `notes` says why, unless the input is small. */
export interface TaskStages {
  plan?: QueryPlan;
  /** The containers that suit the query. */
  size?: ContainerSize;
  notes: string[];
}

export type CutTask = (query: TaskQuery) => Promise<TaskStages>;

/** What a query names as a table: files of the cluster, or a `name`, which is `table` in the catalogue. */
export type NamedTable = NamedPath | ({ name: string; table: string } & Pick<SqlTableSource, 'filters' | 'at'>);

/** The tables by the identifiers that `sql` has for them. `sql` is absent if the query needed no change. */
export interface NamedTables {
  tables: Record<string, NamedTable>;
  sql?: string;
  /** The query may read files that were sent with its job. */
  mayOpenFiles?: true;
  /** Those that it names as tables, or in a call such as `read_csv`. */
  sentPaths?: string[];
}

export type NameTables = (connection: DuckDBConnection, sql: string) => Promise<NamedTables>;

export type LinkedJob = { ok: true; job: Job; links: JobLinks; warnings?: string[] } | { ok: false; problems: Problem[] };

/** Has neither field if the columns can't be known before the query runs. */
export interface QueryDescription {
  columns?: TableColumn[];
  problem?: string;
}

export interface RowCounts {
  rows: number;
  /** Those of the given columns that certainly have a value in each row. */
  withoutNulls: string[];
}

export interface SmallTable {
  name: string;
  format: TableFormat;
  /** Planned for one instance, with the columns to read. */
  splits: SplitsFile;
}

export interface SqlPlanner {
  link(job: Job): Promise<LinkedJob>;
  /** Checks a query against the columns of its tables. */
  describe(query: QueryText, tables: Readonly<Record<string, readonly TableColumn[]>>): Promise<QueryDescription>;
  /** Detects the common format of files, by their names or else by their first bytes. Errors: InputCorrupt. */
  formatOf(input: Omit<TableInput, 'format'>): Promise<TableFormat>;
  /** Whether one of the files is a zip file or a workbook, by its first bytes. */
  hasArchive(input: Omit<TableInput, 'format'>): Promise<boolean>;
  /** Merges the exact columns of the files that a task wrote. Errors: InvalidJob, InputCorrupt. */
  readTaskTable(input: TableInput, onFile: () => void): Promise<TableReading>;
  /** The row groups of each Parquet file. Errors: InputCorrupt. */
  rowGroups(input: TableInput, onFile: () => void): Promise<RowGroupSize[][]>;
  /** For each CSV file: the offsets of rows that divide it into parts of about `partBytes`. */
  rowStarts(input: TableInput, reading: TableReading, partBytes: number, onFile: () => void): Promise<number[][]>;
  /** Reads only the footers of a task's table. */
  countRows(input: TableInput, columns: readonly string[]): Promise<RowCounts>;
  /** The first rows of a small Parquet table. */
  values(splits: SplitsFile, rowsMax: number): Promise<InstanceValues[]>;
  /** The rows of a query on small tables. Undefined if it fails, as for a lack of memory or a faulty file. */
  query(sql: string, tables: readonly SmallTable[]): Promise<InstanceValues[] | undefined>;
  /** The columns that a query names, in lowercase, and whether it works row by row, so that instances can each run it on a part of the input. */
  analyze(query: QueryText): Promise<{ columns: ReadonlySet<string>; isRowByRow: boolean }>;
  /** How a query maps the rows of the `traced` tables, by default of all, to its own. */
  mapRows(sql: string, traced?: ReadonlyMap<string, TracedRows>): Promise<RowMapping>;
  /** Whether the queries certainly use neither the clock nor random numbers. */
  isRepeatable(queries: readonly string[], options?: RepeatOptions): Promise<boolean>;
  /** Finds the errors in a job's resolved queries that can be detected without its input. */
  problems(job: Job): Promise<Problem[]>;
  /** Decides how files are read as one table. `named`: the columns that the query names. `onFile`: for heartbeats. Errors: InputCorrupt. */
  read(input: TableInput, named: ReadonlySet<string>, onFile: () => void): Promise<TableReading>;
}
