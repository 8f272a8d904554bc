import { createHash } from 'node:crypto';
import { activityInfo, heartbeat } from '@temporalio/activity';
import { newId } from '../../services/base/ids.ts';
import { describeProblems, type Problem } from '../../services/base/problems.ts';
import { makeArchive } from '../../services/dayu/client.ts';
import { inlineFilesPath } from '../../services/fuxi/contract.ts';
import { countOf } from '../../services/fuxi/core/for-each.ts';
import { type Job, shuffleBetween, type Task } from '../../services/fuxi/core/job.ts';
import { type JobLinks, linkTables } from '../../services/fuxi/core/link-tables.ts';
import type { FinishedTasks, PlannedJob, PlannedTask, TaskPlan } from '../../services/fuxi/core/planned-job.ts';
import { tableSourcesOf } from '../../services/fuxi/core/task-graph.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { columnProblems } from './check-columns.ts';
import { assertDestinationIsFree } from './check-destination.ts';
import { checkSubmitter } from './check-submitter.ts';
import { asJobFailure, refuse } from './failures.ts';
import { dropOutdated, takeOverFinished } from './finished-tasks.ts';
import { planSecrets } from './plan-secrets.ts';
import { planShuffle } from './plan-shuffle.ts';
import { planStages } from './plan-stages.ts';
import { planValues } from './plan-tables.ts';
import { NO_INPUT, planTask } from './plan-task.ts';
import type { FuxiServices } from './services.ts';

interface PlanRequest {
  runId: string;
  job: Job;
}

/**
 * Plans a job: links its queries to their tables, checks its columns, secrets and destinations, and plans each task (plan-task.ts), except for those
 * that are deferred until their predecessors are done. Idempotent. A job that retries a failed run takes over that run's finished tasks if their input
 * is unchanged, and plans the others anew. If the cluster requires signed jobs, the signature and permissions are checked first, so that nobody learns
 * about files that they may not read. Failures: SubmitterUnknown, PermissionDenied, InputNotFound, InputCorrupt, OutputExists, SecretNotFound,
 * StorageFailed, InvalidJob (a mistake in a query, paths of another cluster, too many instances in a task or in a `gang`).
 */
export function createPlanJob(services: FuxiServices) {
  return async function planJob({ runId, job: parsed }: PlanRequest): Promise<PlannedJob> {
    const { pangu } = services;
    const { job, links } = await admitJob(services, parsed, parsed);
    await assertQueriesAreValid(services, job);
    try {
      const digest = createHash('sha256')
        .update(JSON.stringify(parsed.tasks))
        .update(JSON.stringify(job.files) ?? '')
        .digest('base64url');
      const taken = job.retryOf === undefined ? undefined : await takeOverFinished(pangu, { runId, from: job.retryOf, digest });
      const finished = taken?.isPublished ? taken : taken && (await dropOutdated(services, runId, job, taken));
      const toRun = job.order.filter((name) => !Object.hasOwn(finished?.done ?? {}, name));
      const declaredStages = await planStages(pangu, Object.values(job.tasks));
      if (!finished?.isPublished) for (const name of job.order) await assertDestinationIsFree(services, job, job.tasks[name]!);
      assertNone(await columnProblems(services, job, toRun));
      await storeFiles(pangu, runId, job);

      const { tasks, stages }: Required<TaskPlan> = { tasks: {}, stages: {} };
      for (const name of job.order) {
        const task = job.tasks[name]!;
        if (!toRun.includes(name)) {
          tasks[name] = finished!.planned[name]!;
          continue;
        }
        const secrets = await planSecrets(services, job.quotaGroup, task);
        const stage = declaredStages.get(name);
        const sources = (task.input.kind === 'shuffle' ? task.input.from : []).map((each) => ({
          ...tasks[each]!,
          name: each,
          output: job.tasks[each]!.output,
        }));
        const isDeferred = waitsForInput(task) || sources.some((each) => each.isDeferred && shuffleBetween(each, name) === 'one-to-one');
        const isGuess = isDeferred && sources.some((each) => shuffleBetween(each, name) === 'one-to-one');
        const readers = sources.length === 0 || stage || isGuess ? undefined : await planShuffle(services, runId, task, sources);
        const shuffleInstances = fixedInstances(task, finished) ?? readers;
        const plan: TaskPlan = isDeferred
          ? { tasks: { [name]: await deferTask(services, task, shuffleInstances) } }
          : await planTask(services, { runId, task, shuffleInstances, stage });
        Object.assign(tasks, plan.tasks);
        Object.assign(stages, plan.stages);
        const notes = [...(tasks[name]!.notes ?? []), ...outdatedNotes(name, finished)];
        tasks[name] = { ...tasks[name]!, ...secrets, ...(notes.length > 0 ? { notes } : {}) };
        heartbeat(name);
      }
      const { done, repairs, isPublished } = finished ?? {};
      return {
        runId,
        tasks,
        digest,
        ...(Object.keys(links).length > 0 ? { links } : {}),
        ...(Object.keys(stages).length > 0 ? { stages } : {}),
        ...(done ? { finished: { done, repairs: repairs!, ...(isPublished ? { isPublished } : {}) } } : {}),
      };
    } catch (error) {
      throw asJobFailure(error, 'planning');
    }
  };
}

/** Plans only the tasks with `when: failed`, for a job that has failed before it had a plan. Failures: as for `planJob`. */
export function createPlanFailureTasks(services: FuxiServices) {
  return async function planFailureTasks({ runId, job: parsed }: PlanRequest): Promise<PlannedJob> {
    const handlers = Object.entries(parsed.tasks).filter(([, { when }]) => when === 'failed');
    const { job, links } = await admitJob(services, parsed, { ...parsed, tasks: Object.fromEntries(handlers) });
    try {
      await storeFiles(services.pangu, runId, job);
      const tasks = Object.fromEntries(
        parsed.order.map((name): [string, PlannedTask] => [name, { ...NO_INPUT, instances: 0, isDeferred: true }]),
      );
      for (const [name, task] of handlers) Object.assign(tasks[name]!, await planSecrets(services, job.quotaGroup, task));
      return { runId, tasks, links };
    } catch (error) {
      throw asJobFailure(error, 'planning');
    }
  };
}

/** Links the tasks that are `wanted` of a job, and checks that its submitter may run them. */
async function admitJob({ submitters, sql }: FuxiServices, signed: Job, wanted: Job): Promise<{ job: Job; links: JobLinks }> {
  const hasQuery = Object.values(wanted.tasks).some(({ program }) => 'sql' in program);
  const linked = hasQuery ? await sql.link(wanted) : { ...linkTables(wanted), links: {} };
  if (submitters)
    await checkSubmitter(submitters, signed, activityInfo().workflowExecution!.workflowId, Date.now(), linked.ok ? linked.job : wanted);
  if (!linked.ok) throw invalidJob(linked.problems);
  return linked;
}

/** Validates SQL up front. Otherwise an error in the query of a downstream task would appear only after the upstream tasks have run. */
async function assertQueriesAreValid({ sql }: FuxiServices, job: Job): Promise<void> {
  const hasLaterQuery = Object.values(job.tasks).some(
    (task) => 'sql' in task.program && (task.input.kind !== 'files' || waitsForInput(task)),
  );
  if (hasLaterQuery) assertNone(await sql.problems(job));
}

const invalidJob = (problems: Problem[]): Error => refuse('InvalidJob', describeProblems(problems), { details: [problems] });

function assertNone(problems: Problem[]): void {
  if (problems.length > 0) throw invalidJob(problems);
}

/** Whether the task's input may not exist before other tasks have run. */
const waitsForInput = (task: Task): boolean => tableSourcesOf(task).length > 0 || task.needs !== undefined || task.when !== undefined;

async function deferTask(services: FuxiServices, task: Task, shuffleInstances: number | undefined): Promise<PlannedTask> {
  const { forEach, instances, when } = task;
  const isListed = forEach && !('task' in forEach);
  // Wrong values are reported now.
  if (isListed) await planValues(services, task);
  const guess = when === 'failed' ? 0 : isListed ? countOf(forEach) : instances === 'auto' ? 1 : instances;
  return { ...NO_INPUT, instances: shuffleInstances ?? guess, isDeferred: true };
}

/** Packs the document's `files` for the nodes. A file that begins with `#!` is executable. */
async function storeFiles(pangu: PanguClient, runId: string, { files }: Job): Promise<void> {
  if (!files) return;
  const texts = Object.entries(files);
  const entries = texts.map(([path, text]) => ({
    path,
    kind: 'file' as const,
    bytes: Buffer.byteLength(text),
    executable: text.startsWith('#!'),
  }));
  const { archive } = await makeArchive('', entries, Object.fromEntries(texts.map(([path, text]) => [path, Buffer.from(text)])));
  const temporary = `${inlineFilesPath(runId)}.${newId()}`;
  await pangu.writeFile(temporary, archive, { parents: true });
  await pangu.rename(temporary, inlineFilesPath(runId));
}

function outdatedNotes(name: string, { outdated = {} }: Pick<FinishedTasks, 'outdated'> = {}): string[] {
  return Object.hasOwn(outdated, name) ? [`its result from the failed run is not reused, because ${outdated[name]}`] : [];
}

/** The instance count of a task that reads from a finished task, whose output is already partitioned for that many readers. */
function fixedInstances(task: Task, finished: FinishedTasks | undefined): number | undefined {
  const readsFinished = task.input.kind === 'shuffle' && task.input.from.some((name) => finished && Object.hasOwn(finished.done, name));
  return readsFinished ? finished!.planned[task.name]!.instances : undefined;
}
