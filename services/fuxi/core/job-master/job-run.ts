/** The state of one run of a job, which its steps share. What needs a plan takes a `PlannedRun`. */

import type { Follower, FollowersOutcome, WrittenTable } from '../../batch-contract.ts';
import type { Publication } from '../../connections-contract.ts';
import { usesConnection } from '../../contract.ts';
import type { StoredOutput } from '../../differences-contract.ts';
import type { LoadProgram } from '../../tables-contract.ts';
import type { PreparedLoad } from '../../writes-contract.ts';
import { type EncodedJob, encodeJob } from '../document/encoding.ts';
import { isDivided, type Job, type Task, tablePositionOf } from '../document/job.ts';
import type { JobOrigin } from '../document/origin.ts';
import type { JobSecrets, PlannedJob, TaskPlan, TaskTable } from '../plan/planned-job.ts';
import { historyWeightOf, INSTANCES_IN_JOB_MAX } from '../plan/shards.ts';
import type { NeededMemory } from '../plan/start-resources.ts';
import { type SharedFiles, sharedFilesOf } from '../plan/task-settings.ts';
import { withStages } from '../plan/task-stages.ts';
import { loadPrograms } from '../record/load-digest.ts';
import type { IndexedOutputs, IndexRequest } from '../reuse/kept-outputs.ts';
import { maySkip, withFresh } from '../reuse/skipping.ts';
import { withoutUnaskedBackups } from '../task-master/backup.ts';
import { FinishedInstances } from './finished-instances.ts';
import { JobState } from './job-state.ts';

export interface PlannedRun extends JobRun {
  readonly planned: PlannedJob;
  /** All secrets of the job's programs, whose values are masked in the rows that get into its history. */
  readonly secrets: JobSecrets;
  loadProgramOf(task: string): LoadProgram;
  mergeProgramOf(task: string): LoadProgram;
  /** The same without the job's parameters. */
  mergeTemplateOf(task: string): LoadProgram;
}

/** Shuffle outputs that a reader has reported as lost. `generation`: the number of repairs that the reader knows of. */
export interface LostOutputs {
  task: string;
  instances: number[];
  generation: number;
}

export class JobRun {
  readonly runId: string;
  readonly state: JobState;
  /** What the submitter has signed, for the activities that check that. */
  readonly signed: EncodedJob;
  /** The job with the tables that its queries name, once it is planned. */
  linkedJob: Job;
  /** The linked job, with its SQL tasks expanded into stages as far as they are planned. */
  job: Job;
  /** Environment variables that describe the job's failure to the tasks with `when: failed`. */
  failureVariables: Record<string, string> = {};
  readonly origin: JobOrigin;
  readonly sharedFiles: SharedFiles;
  /** The job has tasks that are skipped if their programs and inputs are unchanged. */
  readonly maySkipTasks: boolean;
  /** Set once the outputs of its finished tasks are listed for later runs. */
  indexed: IndexedOutputs | undefined;
  indexRequest: IndexRequest | undefined;

  /** Set once this run, or the one that it retries, has published. */
  publication: Publication | undefined;
  /** Finished tasks that a retry must run again, with those after them. */
  staleTasks: string[] = [];
  /** The queue of the repairs. */
  readonly lostOutputs: LostOutputs[] = [];
  /** The tables that finished tasks with one instance have described. */
  readonly smallTables = new Map<string, WrittenTable>();
  /** By leader: the small queries that its attempt goes on with, and what has become of them. */
  readonly followers = new Map<string, Follower[]>();
  readonly followed = new Map<string, FollowersOutcome>();
  /** The loads for the commit, by task. */
  readonly preparedLoads = new Map<string, PreparedLoad>();
  /** A table has changed between its load and the commit, so the loads are repeated. */
  hasLostCommit = false;
  /** For the tasks whose loads were prepared before their successors. */
  readonly rowsVersions = new Map<string, string>();
  readonly finishedInstances = new FinishedInstances();
  /** The tasks that have run out of memory, with what was enough. */
  readonly grownMiB: NeededMemory = {};
  /** The tasks whose backup attempts a user has turned on or off. */
  readonly backupsEnabled = new Map<string, boolean>();
  /** How often instances were rerun because their output was lost. A retry of a failed run continues that run's count. */
  repairs = 0;
  /** Start of the job's `timeout`, which excludes the wait for other jobs. */
  timeoutStartMs: number;
  /**
   * Set if this run was reset in Temporal to a point after its planning: the event to which a user should reset it instead. The plan refers to
   * private files that the previous run has deleted.
   */
  inheritedPlanEvent: number | undefined;
  /** Suffix for the ids of child workflows after a reset, when TaskMasters of the previous run may still be ending under their ids. */
  childSuffix = '';
  /** Whether the TaskMasters run inline (inside the job's workflow) instead of as child workflows. */
  hasInlineTaskMasters = false;
  /** Deferred tasks that turned out to have too many instances to run inline. */
  readonly #childTasks = new Set<string>();

  constructor(job: Job, origin: JobOrigin, { runId, startedAtMs }: { runId: string; startedAtMs: number }, nowMs: number) {
    this.runId = runId;
    this.signed = encodeJob(job);
    this.sharedFiles = sharedFilesOf(runId, job);
    this.linkedJob = job;
    this.job = job;
    this.origin = origin;
    this.maySkipTasks = maySkip(job);
    this.timeoutStartMs = startedAtMs;
    this.state = new JobState(job, nowMs);
  }

  isPlanned(): this is PlannedRun {
    return Object.hasOwn(this, 'planned');
  }

  /** @param linked the job with the plan's `links` */
  usePlan(linked: Job, planned: PlannedJob, nowMs: number): PlannedRun {
    const job = withoutUnaskedBackups(withFresh(linked, this.state.rereads));
    const run: PlannedRun = Object.assign(this, {
      linkedJob: job,
      planned,
      secrets: jobSecretsOf(job, planned),
      loadProgramOf: loadPrograms(this.origin, job, planned.tasks),
      mergeProgramOf: loadPrograms(this.origin, job, planned.tasks, { withFiles: false }),
      mergeTemplateOf: loadPrograms(this.origin, { ...job, parameters: {} }, planned.tasks, { withFiles: false }),
    });
    run.#expandStages(nowMs);
    this.hasInlineTaskMasters = run.#inlineInstances() <= INSTANCES_IN_JOB_MAX;
    return run;
  }

  /** Adds the plan of a deferred task. */
  addPlan(this: PlannedRun, { tasks, stages }: TaskPlan, nowMs: number): void {
    Object.assign(this.planned.tasks, tasks);
    if (stages) {
      this.planned.stages = { ...this.planned.stages, ...stages };
      this.#expandStages(nowMs);
    }
    if (Object.keys(tasks).every((name) => isSingleLightInstance(this, name))) return;
    if (this.#inlineInstances() > INSTANCES_IN_JOB_MAX) for (const name of Object.keys(tasks)) this.#childTasks.add(name);
  }

  /** The tasks that do the work of a task of the linked job, in their order. */
  stagesOf(this: PlannedRun, name: string): Task[] {
    const { stages = {} } = this.planned;
    return (Object.hasOwn(stages, name) ? stages[name]! : [{ name }]).map((stage) => this.job.tasks[stage.name]!);
  }

  runsInline(this: PlannedRun, task: string): boolean {
    return isSingleLightInstance(this, task) || (this.hasInlineTaskMasters && !this.#childTasks.has(task));
  }

  #expandStages(this: PlannedRun, nowMs: number): void {
    this.job = withStages(this.linkedJob, this.planned.stages);
    this.state.recordPlan(this.linkedJob, this.planned, nowMs);
  }

  /** Counts the instances that would run inline, weighted by how much each adds to the history. Reused instances don't count. */
  #inlineInstances(this: PlannedRun): number {
    let count = 0;
    for (const [name, { instances, skipping }] of Object.entries(this.planned.tasks)) {
      if (this.#childTasks.has(name) || isSingleLightInstance(this, name)) continue;
      const task = this.job.tasks[name];
      count += (instances - (skipping?.reuse?.counts.instances ?? 0)) * (task ? historyWeightOf(task) : 1);
    }
    return count;
  }
}

/** A child workflow would add more to the history than a single light instance does. */
function isSingleLightInstance({ job, planned }: PlannedRun, name: string): boolean {
  if (planned.tasks[name]!.instances > 1) return false;
  const task = job.tasks[name];
  return !task || (!isDivided(task) && historyWeightOf(task) <= 1);
}

export function storedOutputOf({ preparedLoads }: JobRun, task: string): StoredOutput | undefined {
  const prepared = preparedLoads.get(task);
  const content = prepared?.compared.content;
  return content && prepared.exactColumns ? { content, columns: prepared.exactColumns } : undefined;
}

export const tableOf = (run: PlannedRun, task: string, winners = run.state.winners(task)): TaskTable => ({
  task,
  position: tablePositionOf(run.linkedJob.tasks[task]!),
  winners,
  ...run.state.reusedBy(task),
  written: run.smallTables.get(task),
  rowsVersion: run.rowsVersions.get(task),
  secrets: run.secrets,
  ...(run.linkedJob.tasks[task]!.load && { program: run.loadProgramOf(task) }),
});

function jobSecretsOf(linkedJob: Job, planned: PlannedJob): JobSecrets {
  const names = linkedJob.order
    .filter((name) => !usesConnection(linkedJob.tasks[name]!.program))
    .flatMap((name) => Object.values({ ...planned.tasks[name]!.bound?.secrets, ...linkedJob.tasks[name]!.secrets }));
  return { group: linkedJob.quotaGroup, names: [...new Set(names)] };
}
