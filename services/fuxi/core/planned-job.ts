import type { Splits } from '../../datasets/contract.ts';
import type { SideInputs, TaskProgress, Winners } from '../contract.ts';
import type { Task } from './document.ts';

/** What is known about the input of each instance. All lists are empty if it reads no files. */
export interface InstanceFacts {
  bytes: number[];
  /** Nodes that store the input, as indexes into `nodes`. */
  preferred: number[][];
  nodes: string[];
}

/** For each file pattern or program file of a task: a hash of the names and versions of its files. */
export type Fingerprints = Record<string, string>;

/** The plan of one task. */
export interface PlannedTask extends InstanceFacts {
  instances: number;
  /** The Pangu path of a JSON file with the `InstanceFacts` of a large task, which are then empty here. */
  facts?: string;
  /** Set if it reads files. */
  splits?: Splits;
  sideInputs?: SideInputs;
  inputBytes: number;
  inputFiles: number;
  /** These identify the inputs as they were when the job was planned. Plans of older versions have none. */
  fingerprints?: Fingerprints;
  /** Notes for people, see `JobProgress`. */
  notes?: string[];
}

export interface PlannedJob {
  /** The workflow run that owns the private directory. Absent in plans of older versions. */
  runId?: string;
  tasks: Record<string, PlannedTask>;
  /** The digest of the tasks as the document has them. A failed run keeps its files only if its plan has this. */
  digest?: string;
  /** The tasks that run in the place of a task with SQL, by its name (task-stages.ts). */
  stages?: Record<string, Task[]>;
  /** What a retry has taken over from the failed run. */
  finished?: Pick<FinishedTasks, 'done' | 'repairs'>;
}

/** What a failed run leaves for a retry, besides the directories of its finished tasks. */
export interface FinishedTasks {
  /** The run that has described them. */
  runId: string;
  /** That of the plan: a run with other tasks can't use these. */
  digest: string;
  /** The plan of all tasks. Its paths are in the private directory of `runId`. */
  planned: Record<string, PlannedTask>;
  done: Record<string, { winners: Winners; progress: TaskProgress }>;
  /** How often outputs were made again. Each time has attempt numbers of its own. */
  repairs: number;
  /** Tasks that a retry has removed from `done` because their input changed, each with the reason. */
  outdated?: Record<string, string>;
}

/** The winning attempts of a task, and the directory where their output is published. */
export interface TaskPublication {
  task: string;
  directory: string;
  overwrite: boolean;
  /** What is replaced goes to the trash. */
  useTrash?: true;
  winners: Winners;
}
