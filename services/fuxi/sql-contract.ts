import type { Problem } from '../base/problems.ts';
import type { SplitsFile, TableFormat, TableOptions, TableReading } from '../datasets/contract.ts';
import type { Job } from './core/document.ts';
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
  /** How much each instance should read. */
  partBytes: number;
}

/** Without a plan, one instance runs the query. The notes say why, unless it reads little. */
export interface TaskStages {
  plan?: QueryPlan;
  notes: string[];
}

export type CutTask = (query: TaskQuery) => Promise<TaskStages>;

/** What the plan of a job needs to know of its SQL. */
export interface SqlPlanner {
  /**
   * Which columns a query names, in lower case, and whether it answers row by row. Only then are the answers of several instances together the answer for the
   * whole input.
   */
  facts(sql: string): Promise<{ columns: ReadonlySet<string>; isRowByRow: boolean }>;
  /** The mistakes in the queries of a job that show without its input. */
  problems(job: Job): Promise<Problem[]>;
  /** Decides how files are read as one table. Errors: InputCorrupt. @param onFile called now and then */
  read(input: TableInput, named: ReadonlySet<string>, onFile: () => void): Promise<TableReading>;
}
