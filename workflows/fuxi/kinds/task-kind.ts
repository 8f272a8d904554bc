/**
 * What a kind of task does while its job runs: how it grows the plan, and what it adds to the publication. What it reads and writes is in the file of
 * the same name in services/fuxi/core/kinds.
 *
 * A kind grows the plan with `run.addPlan`, and never commits by itself.
 */

import type { AttemptReport } from '../../../services/fuxi/batch-contract.ts';
import type { Program, Winners } from '../../../services/fuxi/contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import type { JobResult } from '../../../services/fuxi/progress-contract.ts';
import type { StagedWrites } from '../../../services/fuxi/writes-contract.ts';
import type { FinishedCursor } from '../job-cursors.ts';
import type { CommitRequest } from '../job-publish.ts';
import type { TaskLoad } from '../run-write.ts';
import type { TaskRunResult } from '../task-master-runner.ts';
import type { TaskMasters } from '../task-masters.ts';

export type TaskOf<P extends Program> = Task & { program: P };

/** Runs further tasks once the job's own have ended. */
export type RunTasks = (tasks: Task[]) => Promise<unknown>;

/** What the job's queue offers to a task that plans its own stages. */
export interface StageRunner {
  runStages(stages: Task[]): Promise<unknown>;
  /** For stages that the job can do without. After a failure, all count as finished without output. @returns its message */
  tryStages(stages: Task[]): Promise<string | undefined>;
  /** Waits for the planning of a stage. The job keeps its spare containers meanwhile. */
  whilePlanning<Result>(step: Promise<Result>): Promise<Result>;
}

/** A kind leaves out the steps that it does not need. They are listed in the order of a run. */
export interface TaskKind<P extends Program = Program> {
  /** Runs a planned task as stages, each planned when those before are done. Undefined if the task runs as it is planned. */
  runInStages?(run: PlannedRun, task: TaskOf<P>, runner: StageRunner): Promise<void> | undefined;
  /** Completes the task and its plan before its attempts. */
  begin?(run: PlannedRun, masters: TaskMasters, task: TaskOf<P>): Task | Promise<Task>;
  /** Runs the attempts of a task with one instance, in place of the usual TaskMaster. */
  runAttempts?(run: PlannedRun, masters: TaskMasters, task: TaskOf<P>): Promise<TaskRunResult>;
  /** Stages what the winning attempts have written. @param task as `begin` has returned it. @returns the task's report */
  finish?(run: PlannedRun, task: TaskOf<P>, winners: Winners): Promise<AttemptReport>;

  /** Runs once in every job, also in one without tasks of this kind. A failure stops the publication. */
  beforePublishing?(run: PlannedRun, runTasks: RunTasks): Promise<void>;
  /** Options for the load of the task's rows into its SQL table. */
  loadOptions?(run: PlannedRun, task: TaskOf<P>): Partial<TaskLoad>;
  /** The tables that `finish` has staged, which the commit makes visible. */
  stagedWrites?(run: PlannedRun, task: TaskOf<P>): StagedWrites;
  /** A cursor that the commit moves, in place of the task's own. */
  cursor?(run: PlannedRun, task: TaskOf<P>): FinishedCursor;
  /** What the commit tells lineage about all tasks of this kind. Empty if there are none. */
  lineage?(run: PlannedRun): Partial<CommitRequest['lineage']>;
  /** Runs once in every job that has tasks with `when: published`, before these. A trial does not run it. */
  afterPublishing?(run: PlannedRun, runTasks: RunTasks): Promise<void>;
  /** What all tasks of this kind add to the job's result. Empty if there are none. */
  result?(run: PlannedRun): Partial<JobResult>;

  /** The task's private directory has files for later runs, even if its table was published. */
  keepsDirectory?: true;
  /** The stages whose private directories are kept for `job debug`. */
  debuggedStages?(run: PlannedRun, task: TaskOf<P>): string[];
  /** The stage that saves the task's work. No run needs that work once the task has finished. */
  savingStage?(task: TaskOf<P>): string;
}
