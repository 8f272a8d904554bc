/** What the activities that stage a job's write to a table tell the job. */

import type { Notes } from '../base/notes.ts';
import type { EarlierMerge, PublishedOutput, UnchangedLoad } from '../lineage/publish-contract.ts';
import type { EncodedTask } from './core/document/encoding.ts';
import type { PlannedTask } from './core/plan/planned-job.ts';
import type { Replacement } from './differences-contract.ts';
import type { LoadedTable } from './tables-contract.ts';

/** `mode` and `key` are absent in a trial of a release before 0.5. */
export interface ComparedLoad extends Pick<PublishedOutput, 'mode' | 'key' | 'merges'> {
  task: string;
  /** A hash of the destination, the task's files and the defaults that the rows get. Absent if these don't determine the result. */
  content?: string;
  /** For a mirror's copy: its table in the database, which is its only input. */
  source?: string;
  /** Set if the destination has these rows already. */
  unchanged?: UnchangedLoad | undefined;
}

/** A task that a write adds to the job's plan. */
export interface HelperTask {
  task: EncodedTask;
  planned: PlannedTask;
}

export interface BegunLoad extends LoadedTable {
  /** The task that has to run before `finishLoad`. */
  writing?: HelperTask;
}

export interface PreparedLoad extends Notes {
  compared: ComparedLoad;
  /** Absent if the table has these rows already. */
  loaded: BegunLoad | undefined;
  earlierMerge?: EarlierMerge | undefined;
  /** For a merge: a hash of the project's files that its tasks have read. */
  readFilesHash?: string | undefined;
  /** The table is new, or has no rows. */
  isFirst?: true;
  /** For a load with `reordering`, once it is decided. */
  replacement?: Replacement;
  /** For such a load, if its table returns the rows as the task has written them: a hash of their columns. */
  exactColumns?: string;
}

export interface FinishedComparison {
  replacement: Replacement;
  /** Set if it takes the place of the whole load. */
  difference?: LoadedTable;
  /** Set if the table has these rows already. */
  same?: Pick<ComparedLoad, 'unchanged' | 'content'>;
}

/** All writes of a job to tables, ready for its commit. */
export interface StagedWrites {
  /** One for each table, for lineage. */
  compared: ComparedLoad[];
  /** Those that change something. */
  tables: LoadedTable[];
}
