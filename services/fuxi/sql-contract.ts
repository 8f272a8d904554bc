/** The interfaces through which the activities that plan a job analyse its SQL tasks and cut them into stages. */
import type { Problem } from '../base/problems.ts';
import type { SplitsFile, TableFormat, TableOptions, TableReading } from '../datasets/contract.ts';
import type { Job } from './core/job.ts';
import type { QueryPlan, QueryTablePlan } from './query-contract.ts';

/** Files of an input, as the plan of a job lists them. */
export interface TableInput extends Pick<SplitsFile, 'files' | 'versions'> {
  sizes: readonly number[];
  format: TableFormat;
  options?: TableOptions;
}

/** The query of a task, with its input and side inputs. */
export interface TaskQuery {
  sql: string;
  tables: {
    name: string;
    format: QueryTablePlan['format'];
    files: { path: string; size: number; version?: string }[];
    reading: TableReading;
  }[];
  /** Target number of input bytes per instance, if the query is cut into stages. */
  partBytes: number;
}

/** The result of splitting a query into stages. Without `plan`, one instance runs it; `notes` says why, unless the input is small. */
export interface TaskStages {
  plan?: QueryPlan;
  notes: string[];
}

export type CutTask = (query: TaskQuery) => Promise<TaskStages>;

export interface SqlPlanner {
  /** The columns that a query names, in lowercase, and whether it works row by row, so that instances can each run it on a part of the input. */
  analyze(sql: string): Promise<{ columns: ReadonlySet<string>; isRowByRow: boolean }>;
  /** Finds the errors in a job's queries that can be detected without its input. */
  problems(job: Job): Promise<Problem[]>;
  /** Decides how files are read as one table. `named`: the columns that the query names. `onFile`: for heartbeats. Errors: InputCorrupt. */
  read(input: TableInput, named: ReadonlySet<string>, onFile: () => void): Promise<TableReading>;
}
