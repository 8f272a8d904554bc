/** What a job's publication sends to the participant `lineage` of Pangu's `publish`. */

import type { InputVersions } from '../fuxi/inputs-contract.ts';
import type { MergeHistory } from '../fuxi/merges-contract.ts';
import type { Versions } from '../fuxi/record-contract.ts';
import type { PartitionedRows } from '../fuxi/tables-contract.ts';
import type { LineageRecord, Output, Run, WriteMode } from './contract.ts';

/** One file pattern or SQL table, as a task has read it. */
export interface ReadInput extends Omit<InputVersions, 'files'> {
  /** The number of files, or of partitions. */
  files: number;
  /** A hash of their names and versions. */
  version: string;
  /** One of its files that has no version. */
  unversioned?: string;
}

/** An output is `parts` files that are named like `part-00000<ending>`. */
export interface PartNames {
  parts: number;
  ending: string;
  /** Its files can have any names instead. */
  isTree?: true | undefined;
}

/** The record that a merge replaces. It has no `history` if it is of another mode, or of a release before 0.5. */
export interface EarlierMerge extends Pick<Run, 'job' | 'period'> {
  mode: WriteMode | undefined;
  history: MergeHistory | undefined;
}

/** A copy that the mirror of `job` no longer keeps. */
export interface AbandonedCopy {
  table: string;
  job: string;
}

export interface PublishedOutput extends Pick<LineageRecord, 'output' | 'task' | 'mode' | 'key' | 'description'> {
  /** `PlannedTask.programs` of the task and of its ancestors, by task. */
  programs: Record<string, Versions>;
  /** The other outputs of the publication that it is directly made from. */
  madeFrom?: Output[];
  /** The inputs of the task and of its ancestors. */
  inputs: ReadInput[];
  /** Sentences about tasks that may depend on more than their inputs. */
  untracked: string[];
  names?: PartNames;
  merges?: MergeHistory;
  /** For a table: a hash of the destination and of the task's files. Loads with equal hashes give equal rows. */
  content?: string | undefined;
  /** Set if the publication leaves the output as it is. It must still have this version. */
  keptVersion?: string | undefined;
  /** The publication removes this batch, and its record. */
  isRemoved?: true;
}

export interface StepFailure {
  /** Why the step might succeed next time with the same inputs. */
  untracked: string[];
}

export interface LineageChange {
  run: Run;
  /** What all tasks of the job have read, and when the run began. Workers of older versions send neither. */
  reads?: ReadInput[];
  startedAtMs?: number | undefined;
  /** Set if the job is a step of a pipeline, and has failed. It has no outputs then. */
  failure?: StepFailure | undefined;
  outputs: PublishedOutput[];
  /** The packed file list of each input, by its version. The lists of very large inputs are left out. */
  fileLists: Record<string, string>;
  /** How long the publication can be undone, and the names of the cursors that it moves. Workers of older versions don't send it. */
  undoable?: { forMs: number; cursors: string[] } | undefined;
  /** The job as its copies name it, and the schemas of its mirrors. Its copies there that are not among `outputs` are abandoned. */
  mirrors?: { job: string; schemas: string[] } | undefined;
  /** For a promotion: the versions that its trial has seen. */
  expected?: OutputVersion[] | undefined;
}

export interface OutputVersion {
  output: Output;
  /** Absent if the output does not exist. */
  version?: string | undefined;
}

/** A publication, as the journal for undos lists it. */
export interface JournalEntry {
  run: Run;
  publishedAt: Date;
  /** `replaces` is the run whose output was there before, as far as lineage knows. */
  outputs: { output: Output; replaces?: Pick<Run, 'job' | 'workflowId' | 'period'> | undefined }[];
  cursors: number;
  state: 'kept' | 'released' | 'undone';
}

/** The change for the participant `undo`. A preview ends with the error RolledBack. */
export interface UndoChange {
  runIds: string[];
  isPreview: boolean;
}

/** A table or partition that is as a load has left it. */
export interface UnchangedLoad {
  output: Output;
  version: string;
}

export interface FoundLoad extends UnchangedLoad {
  content: string;
  /** Its files in Pangu. */
  paths: string[];
  table: PartitionedRows;
}

/** Looks for an earlier load whose result is unchanged: one with this `content`, or the one that has `replaced` all rows of this table. */
export type FindUnchangedLoad = (wanted: string | { replaced: string }) => Promise<FoundLoad | undefined>;

/** When each batch with rows was last appended to a SQL table, in milliseconds. */
export type FindAppendTimes = (table: string) => Promise<Map<string, number>>;

export const distinctReads = (reads: readonly ReadInput[]): ReadInput[] => [
  ...new Map(reads.map((read) => [JSON.stringify(read), read])).values(),
];

/** Where a job of steps belongs. */
export interface StepPosition {
  /** The run of the job that has the field `pipeline`. */
  pipelineRunId: string;
  /** The run of the workflow that has started the steps. */
  parentRunId: string;
}

/** Idempotent. */
export interface RunLog {
  /** `plan` is the job as it was submitted, encoded. */
  addSteps(steps: StepPosition & Pick<Run, 'runId' | 'job' | 'quotaGroup'> & { names: string[]; plan: object }): Promise<void>;
  begin(
    run: Record<'runId' | 'workflowId' | 'job' | 'quotaGroup' | 'keptDirectory', string> & Record<'reads' | 'writes' | 'reused', string[]>,
  ): Promise<void>;
  /** For what only the run shows, such as the copies of a mirror. */
  addReads(runId: string, locations: string[]): Promise<void>;
  addWrites(runId: string, tables: string[]): Promise<void>;
  end(runId: string): Promise<void>;
  keepExamples(runId: string, task: string, examples: string[]): Promise<void>;
}
