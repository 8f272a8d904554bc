/** The types of a parsed job: defaults are filled in, and the document's pipes have become the inputs and outputs of its tasks. */
import type { Problem } from '../../base/problems.ts';
import type { InputFormat, TableFormat } from '../../datasets/contract.ts';
import { outputsOf, type Program, type Resources, type Shuffle, type TableOptions } from '../contract.ts';
import type { JobPrerequisites } from './run-fields.ts';
import type { SubmitterStatement } from './submission.ts';

export interface FileSource {
  filePattern: string;
  /** Length of a split. @default the file's chunk length */
  splitBytes?: number;
}

export interface FilesInput {
  kind: 'files';
  sources: FileSource[];
  format: InputFormat;
  /** The document's options for reading the files as a table. */
  table?: TableOptions;
}

export type TaskSource = { kind: 'none' } | FilesInput | { kind: 'shuffle'; from: string[] };

export type TaskDestination = { kind: 'none' } | OneDestination | { kind: 'several'; outputs: OneDestination[] };

export type OneDestination =
  /** `by`: the kind of shuffle; absent for `hash`. `asIs`: the program's `combine` function is not applied to the records. */
  | { kind: 'shuffle'; to: string; by?: Shuffle; asIs?: true }
  /** `partitions` (a number of files, chosen by the hash of the key) is set only until `splitPartitions` has added a task that writes them. */
  | { kind: 'files'; directory: string; overwrite: boolean; format?: TableFormat; partitions?: number };

export interface Task {
  name: string;
  program: Program;
  package?: string;
  /** A `.tgz` with the files that were uploaded with the job, for a task without `package`. */
  programs?: string;
  /** A tar in Pangu with the root file system that its command runs in. */
  image?: string;
  /** Set to false if the command can't reach any network. */
  network?: false;
  /** The date and the parameters of the job, for the environment of its program. */
  variables?: Record<string, string>;
  instances: number | 'auto';
  resources: Resources;
  labels?: Record<string, string>;
  /** All instances start at once. */
  gang?: true;
  maxAttempts: number;
  backup: { enabled: boolean; slowdown: number; afterFraction: number };
  input: TaskSource;
  /** Files that each instance reads in full, by name. */
  sideInputs?: Record<string, FilesInput>;
  output: TaskDestination;
}

export interface Job {
  name: string;
  user: string;
  quotaGroup: string;
  priority: number;
  /** The job fails if its tasks have not ended this long after its start. */
  timeoutMs?: number;
  /** The local time that the job runs for (job-dates.ts). */
  date?: string;
  parameters?: Record<string, string>;
  after?: JobPrerequisites;
  /** The job's deadline, and its time zone. */
  due?: { at: string; timezone: string };
  /** Run id of a failed run of the same job. The outputs of its finished tasks are reused. */
  retryOf?: string;
  tasks: Record<string, Task>;
  /** Task names in topological order: each comes after all tasks that it reads from. */
  order: string[];
  submitter?: SubmitterStatement;
}

export type ParsedJob = { ok: true; job: Job } | { ok: false; problems: Problem[] };

/** The output of a task that goes to a directory, which is published when the job ends. Undefined if it has none. */
export const publishedOutput = ({ output }: Task): (OneDestination & { kind: 'files' }) | undefined =>
  outputsOf<OneDestination>(output).find((one) => one.kind === 'files');

/** The output of a task that another task reads, and its position among the outputs. */
export function outputTo({ output }: Task, reader: string): { output: OneDestination & { kind: 'shuffle' }; position: number } | undefined {
  for (const [position, one] of outputsOf<OneDestination>(output).entries())
    if (one.kind === 'shuffle' && one.to === reader) return { output: one, position };
  return undefined;
}

/** How the records of one task reach another. */
export const shuffleBetween = (task: Task, reader: string): Shuffle => outputTo(task, reader)?.output.by ?? 'hash';
