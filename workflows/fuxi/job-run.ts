import { setCurrentDetails, upsertSearchAttributes, workflowInfo } from '@temporalio/workflow';
import type { Follower, FollowersOutcome, WrittenTable } from '../../services/fuxi/batch-contract.ts';
import type { Publication } from '../../services/fuxi/connections-contract.ts';
import { usesConnection } from '../../services/fuxi/contract.ts';
import { type EncodedJob, encodeJob } from '../../services/fuxi/core/document/encoding.ts';
import type { Job, Task } from '../../services/fuxi/core/document/job.ts';
import { isDivided, tablePositionOf } from '../../services/fuxi/core/document/job.ts';
import { linkTables } from '../../services/fuxi/core/document/link-tables.ts';
import type { JobOrigin } from '../../services/fuxi/core/document/origin.ts';
import { jobDetails } from '../../services/fuxi/core/job-master/details.ts';
import { FinishedInstances } from '../../services/fuxi/core/job-master/finished-instances.ts';
import { JobState } from '../../services/fuxi/core/job-master/job-state.ts';
import type { JobSecrets, PlannedJob, TaskPlan, TaskTable } from '../../services/fuxi/core/plan/planned-job.ts';
import { historyWeightOf, INSTANCES_IN_JOB_MAX } from '../../services/fuxi/core/plan/shards.ts';
import type { NeededMemory } from '../../services/fuxi/core/plan/start-resources.ts';
import { type SharedFiles, sharedFilesOf } from '../../services/fuxi/core/plan/task-settings.ts';
import { withStages } from '../../services/fuxi/core/plan/task-stages.ts';
import { loadPrograms } from '../../services/fuxi/core/record/load-digest.ts';
import type { IndexedOutputs, IndexRequest } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { withFresh } from '../../services/fuxi/core/reuse/skipping.ts';
import { withoutUnaskedBackups } from '../../services/fuxi/core/task-master/backup.ts';
import type { StoredOutput } from '../../services/fuxi/differences-contract.ts';
import type { JobPhase } from '../../services/fuxi/progress-contract.ts';
import type { LoadProgram } from '../../services/fuxi/tables-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { pageUrlOf } from '../page-links.ts';
import type { PreparedLoad } from './job-loads.ts';
import type { ShuffleLostSignal } from './messages.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';
import { publishWaitKind } from './waits-for.ts';

/** Activity options for planning, publishing and clean-up. */
export const JOB_ACTIVITY_OPTIONS = {
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '30 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
} as const;

/** Planning has a time limit, because a plan that crashes its worker must not be retried forever. Nothing is lost if planning fails. */
export const PLAN_OPTIONS = { ...JOB_ACTIVITY_OPTIONS, scheduleToCloseTimeout: '15 minutes' } as const;

/** Somebody waits for the answer, and would rather see an error that has lasted for half a minute. */
export const WAITED_FOR_OPTIONS = { ...PLAN_OPTIONS, retry: { ...PLAN_OPTIONS.retry, maximumAttempts: 12 } } as const;

/** Publishing writes a table's files again if the table has changed meanwhile, so it can take as long as loading. */
export const PUBLISH_OPTIONS = { ...JOB_ACTIVITY_OPTIONS, startToCloseTimeout: '1 day' } as const;

/** The state of one run of `fuxiJob`, which the parts of the workflow share. */
export class JobRun {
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
  planned: PlannedJob | undefined;
  /** All secrets of the job's programs, whose values are masked in the rows that get into its history. Set with the plan, like the next three. */
  secrets!: JobSecrets;
  loadProgramOf!: (task: string) => LoadProgram;
  mergeProgramOf!: (task: string) => LoadProgram;
  /** The same without the job's parameters. */
  mergeTemplateOf!: (task: string) => LoadProgram;
  /** Set once the outputs of its finished tasks are listed for later runs. */
  indexed: IndexedOutputs | undefined;
  indexRequest: IndexRequest | undefined;

  /** Set once this run, or the one that it retries, has published. */
  publication: Publication | undefined;
  /** Finished tasks that a retry must run again, with those after them. */
  staleTasks: string[] = [];
  /** Queue of the shuffle outputs that readers have reported as lost. */
  readonly lostOutputs: Omit<ShuffleLostSignal, 'reader'>[] = [];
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
  /** How often instances were rerun because their output was lost. A retry of a failed run continues that run's count. */
  repairs = 0;
  /** Start of the job's `timeout`, which excludes the wait for other jobs. */
  timeoutStartMs = workflowInfo().startTime.getTime();
  /** Set if this run was reset in Temporal to a point after its planning. The plan then refers to private files that the previous run has deleted. */
  inheritsPlan = false;
  /** The history event to which a user should reset the run so that it plans again. */
  plannedAtEvent = 0;
  /** Suffix for the ids of child workflows after a reset, when TaskMasters of the previous run may still be ending under their ids. */
  childSuffix = '';
  /** Whether the TaskMasters run inline (inside this workflow) instead of as child workflows. */
  hasInlineTaskMasters = false;
  /** Deferred tasks that turned out to have too many instances to run inline. */
  readonly #childTasks = new Set<string>();
  #hasSearchAttributes = false;
  /** The job has tasks that are skipped if their programs and inputs are unchanged. */
  maySkipTasks = false;

  constructor(job: Job, origin: JobOrigin) {
    this.signed = encodeJob(job);
    this.sharedFiles = sharedFilesOf(workflowInfo().runId, job);
    this.linkedJob = job;
    this.job = job;
    this.origin = origin;
    this.state = new JobState(job, Date.now());
    // Temporal turns the details into JSON only when the Web UI asks for them. Rendering them at each change would slow down every step.
    setCurrentDetails({ toJSON: () => this.#details() } as unknown as string);
  }

  usePlan(planned: PlannedJob): void {
    const linked = linkTables(this.linkedJob, planned.links);
    if (!linked.ok) throw invalidDocument('InvalidJob', linked.problems);
    this.linkedJob = withoutUnaskedBackups(withFresh(linked.job, this.state.rereads));
    this.#recordPlan(planned);
    this.secrets = jobSecretsOf(this.linkedJob, planned);
    this.loadProgramOf = loadPrograms(this.origin, this.linkedJob, planned.tasks);
    this.mergeProgramOf = loadPrograms(this.origin, this.linkedJob, planned.tasks, { withFiles: false });
    this.mergeTemplateOf = loadPrograms(this.origin, { ...this.linkedJob, parameters: {} }, planned.tasks, { withFiles: false });
    this.hasInlineTaskMasters = this.#inlineInstances() <= INSTANCES_IN_JOB_MAX;
  }

  /** Adds the plan of a deferred task. */
  addPlan({ tasks, stages }: TaskPlan): void {
    const planned = this.planned!;
    Object.assign(planned.tasks, tasks);
    if (stages) this.#recordPlan({ ...planned, stages: { ...planned.stages, ...stages } });
    if (Object.keys(tasks).every((name) => isSingleLightInstance(this, name))) return;
    if (this.#inlineInstances() > INSTANCES_IN_JOB_MAX) for (const name of Object.keys(tasks)) this.#childTasks.add(name);
  }

  /** The tasks that do the work of a task of the linked job, in their order. */
  stagesOf(name: string): Task[] {
    const { stages = {} } = this.planned!;
    return (Object.hasOwn(stages, name) ? stages[name]! : [{ name }]).map((stage) => this.job.tasks[stage.name]!);
  }

  runsInline(task: string): boolean {
    return isSingleLightInstance(this, task) || (this.hasInlineTaskMasters && !this.#childTasks.has(task));
  }

  #recordPlan(planned: PlannedJob): void {
    this.planned = planned;
    this.job = withStages(this.linkedJob, planned.stages);
    this.state.recordPlan(this.linkedJob, planned, Date.now());
  }

  /** Counts the instances that would run inline, weighted by how much each adds to the history. Reused instances don't count. */
  #inlineInstances(): number {
    const weightOf = (name: string): number => (this.job.tasks[name] ? historyWeightOf(this.job.tasks[name]) : 1);
    return Object.entries(this.planned!.tasks).reduce(
      (sum, [name, { instances, skipping }]) =>
        sum +
        (this.#childTasks.has(name) || isSingleLightInstance(this, name)
          ? 0
          : (instances - (skipping?.reuse?.counts.instances ?? 0)) * weightOf(name)),
      0,
    );
  }

  #details(): string {
    const { namespace, workflowId: id, runId: run } = workflowInfo();
    return jobDetails(this.state.progress(), this.state.plan, namespace, pageUrlOf('job', { id, run }));
  }

  /** Call after each event that can begin or end a wait. */
  publishWait(): void {
    publishWaitKind(this.state.waitKind);
  }

  /** Each update of the search attributes costs Temporal a write, so those that never change go with the first one. */
  enter(phase: JobPhase, { updatesSearchAttribute = true } = {}): void {
    this.state.phase = phase;
    this.publishWait();
    if (!updatesSearchAttribute) return;
    const { name, user, quotaGroup, priority } = this.job;
    const fixed = [
      { key: SEARCH_ATTRIBUTE_KEYS.jobName, value: name },
      { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
      { key: SEARCH_ATTRIBUTE_KEYS.quotaGroup, value: quotaGroup },
      { key: SEARCH_ATTRIBUTE_KEYS.priority, value: priority },
    ];
    // A duplicate of a scheduled run is done at once, and must not be found under the job's name.
    const isFirst = !this.#hasSearchAttributes && phase !== 'done';
    upsertSearchAttributes([...(isFirst ? fixed : []), { key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    this.#hasSearchAttributes = true;
  }
}

/** A child workflow would add more to the history than a single light instance does. */
function isSingleLightInstance({ job, planned }: JobRun, name: string): boolean {
  if (planned!.tasks[name]!.instances > 1) return false;
  const task = job.tasks[name];
  return !task || (!isDivided(task) && historyWeightOf(task) <= 1);
}

export function storedOutputOf({ preparedLoads }: JobRun, task: string): StoredOutput | undefined {
  const prepared = preparedLoads.get(task);
  const content = prepared?.compared.content;
  return content && prepared.exactColumns ? { content, columns: prepared.exactColumns } : undefined;
}

export const tableOf = (run: JobRun, task: string, winners = run.state.winners(task)): TaskTable => ({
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
