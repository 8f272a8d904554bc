import { defineQuery, defineSignal, defineUpdate } from '@temporalio/workflow';
import type { PartialSignal } from '../../services/fuxi/batch-contract.ts';
import { SIGNALS, type TaskInput } from '../../services/fuxi/contract.ts';
import type { FinishedPart } from '../../services/fuxi/core/job-master/finished-instances.ts';
import type { LostOutputs } from '../../services/fuxi/core/job-master/job-run.ts';
import type {
  ContainersLostSignal,
  GiveBackSignal,
  GrantSignal,
  ResyncSignal,
  WaitingSignal,
} from '../../services/fuxi/master-contract.ts';
import type { Decision, JobOverview, JobPlan, JobProgress, TaskProgress } from '../../services/fuxi/progress-contract.ts';

/** Queries, updates and signals of `fuxiJob` and `fuxiTask`. A "backup" is a second attempt for a slow instance (speculative execution). */

// ---- from users to a job ----
export const progressQuery = defineQuery<JobProgress>('progress');
export const planQuery = defineQuery<JobPlan | null>('plan');
export const overviewQuery = defineQuery<JobOverview>('overview');
export const whyQuery = defineQuery<Decision[]>('why');
export const pauseUpdate = defineUpdate<void, [task?: string]>('pause');
export const resumeUpdate = defineUpdate<void, [task?: string]>('resume');
export const retryInstanceUpdate = defineUpdate<void, [task: string, instance: number]>('retryInstance');
export const setBackupUpdate = defineUpdate<void, [task: string, enabled: boolean]>('setBackup');
export const setPriorityUpdate = defineUpdate<void, [number]>('setPriority');

/** Descriptions that Temporal's Web UI shows for each query and update. */
export const DESCRIPTIONS = {
  progress: 'The phase, and the counts of every task',
  plan: 'The DAG: tasks, instances, inputs, programs, outputs; null until the plan is made',
  why: 'Waits, retries, backups and re-runs so far, each with its rule and the numbers behind it',
  pause: 'Start no new attempts; running attempts are finished. With the name of a task: of this one only',
  resume: 'Continue after a pause; with the name of a task, only this one',
  retryInstance: 'The name of a task and the number of an instance: kill its running attempt and start another one, elsewhere if possible',
  setBackup: 'The name of a task, and true or false: whether slow attempts get a second one on another node',
  setPriority: 'A whole number from 0 to 9; higher is more urgent',
} as const;

// ---- from FuxiMaster, Tubo and the job to a TaskMaster ----
export const grantSignal = defineSignal<[GrantSignal]>(SIGNALS.grant);
export const containersLostSignal = defineSignal<[ContainersLostSignal]>(SIGNALS.containersLost);
export const giveBackSignal = defineSignal<[GiveBackSignal]>(SIGNALS.giveBack);
export const resyncSignal = defineSignal<[ResyncSignal]>(SIGNALS.resync);
export const partialSignal = defineSignal<[PartialSignal]>(SIGNALS.partial);
export const inputsRepairedSignal = defineSignal<[InputsRepaired]>(SIGNALS.inputsRepaired);
export const controlSignal = defineSignal<[Control]>(SIGNALS.control);
export const taskProgressQuery = defineQuery<TaskProgress>('progress');

// ---- from FuxiMaster to a job ----
export const waitingSignal = defineSignal<[WaitingSignal]>(SIGNALS.waiting);

// ---- from a TaskMaster to its job ----
export const taskProgressSignal = defineSignal<[TaskProgressSignal]>(SIGNALS.taskProgress);
export const shuffleLostSignal = defineSignal<[ShuffleLostSignal]>(SIGNALS.shuffleLost);

/** A user's change to a running task, sent to its TaskMasters. */
export interface Control {
  paused?: boolean;
  priority?: number;
  backup?: boolean;
  /** The number of an instance to start again. */
  retry?: number;
}

/** Lost shuffle input was produced again. `generation` counts these repairs. */
export interface InputsRepaired {
  input: TaskInput;
  generation: number;
}

export interface TaskProgressSignal {
  task: string;
  shard: number;
  progress: TaskProgress;
  /** Decisions since the last signal. */
  decisions: Decision[];
  /** Set in the last signal of a TaskMaster that has failed or was cancelled, if it `keepsInstances`. */
  finished?: FinishedPart;
}

export interface ShuffleLostSignal extends LostOutputs {
  reader: string;
}
