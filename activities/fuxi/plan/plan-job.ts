import { setImmediate as nextTurn } from 'node:timers/promises';
import { newId } from '../../../services/base/ids.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { asWarnings, joinNotes } from '../../../services/base/notes.ts';
import { makeArchive } from '../../../services/dayu/client.ts';
import { inlineFilesPath, jobDirectory } from '../../../services/fuxi/contract.ts';
import { trialNotes } from '../../../services/fuxi/core/document/effects.ts';
import { decodeJob, type EncodedJob } from '../../../services/fuxi/core/document/encoding.ts';
import { countOf, isFromTask } from '../../../services/fuxi/core/document/for-each.ts';
import { shuffleSourcesOf } from '../../../services/fuxi/core/document/inputs.ts';
import { type Job, shuffleBetween, type Task } from '../../../services/fuxi/core/document/job.ts';
import { rereadsForRebuild } from '../../../services/fuxi/core/document/merge-fields.ts';
import { plannedSourcesOf, waitsForInput } from '../../../services/fuxi/core/document/task-graph.ts';
import type { JobControls } from '../../../services/fuxi/core/job-master/job-state.ts';
import { NO_CAPACITY } from '../../../services/fuxi/core/plan/capacity.ts';
import { onlySourceOf, readsStorage } from '../../../services/fuxi/core/plan/plan-step.ts';
import type { FinishedTasks, PlannedJob, PlannedTask, TaskPlan } from '../../../services/fuxi/core/plan/planned-job.ts';
import { SMALL_QUERIES_MIN } from '../../../services/fuxi/core/plan/small-tasks.ts';
import { sharedFilesOf } from '../../../services/fuxi/core/plan/task-settings.ts';
import type { KeptIndex } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { isFresh, withFresh } from '../../../services/fuxi/core/reuse/skipping.ts';
import { DEFINITION } from '../../../services/fuxi/core/reuse/task-definition.ts';
import type { StepPosition } from '../../../services/lineage/publish-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { admitJob, admittedInputs, admittedPrograms, assertNoProblems, assertQueriesAreValid } from '../admit/admit-job.ts';
import { columnProblems } from '../admit/check-columns.ts';
import { assertDestinationIsFree } from '../admit/check-destination.ts';
import { planInputRights } from '../admit/input-rights.ts';
import { partialInputNotes } from '../cursors/partial-input.ts';
import { asJobFailure } from '../failures.ts';
import { withCachedFunctions } from '../inputs/resolve-task.ts';
import { planCode, writeCode } from '../record/observe-cursor.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import { examineTask } from '../record/observe-task.ts';
import { continueFailedRun } from '../reuse/failed-run.ts';
import { findKeptScope, keptRunsOf, readIndexes } from '../reuse/kept-indexes.ts';
import { readNeededMemory } from '../reuse/needed-memory.ts';
import { planOrSkip, type SkippableTask } from '../reuse/plan-or-skip.ts';
import { skipTasks, type Verdict } from '../reuse/skip-tasks.ts';
import { ownOutputNotes } from '../schedule/changing-inputs.ts';
import type { FuxiServices } from '../services.ts';
import { TASKS_AT_ONCE } from '../services.ts';
import { withTrials } from '../trials/read-trials.ts';
import { abandonedInputWarnings } from './abandoned-inputs.ts';
import { findCapacity } from './find-capacity.ts';
import { logRun, logSteps } from './log-run.ts';
import { numbersAsTextWarnings } from './numbers-as-text.ts';
import { pinImages } from './pin-images.ts';
import { planSecrets } from './plan-secrets.ts';
import { planShuffle, type ShuffleWriter } from './plan-shuffle.ts';
import { planStages } from './plan-stages.ts';
import { planValues } from './plan-tables.ts';
import { makeDirectories, NO_INPUT, planTask, type TaskToPlan } from './plan-task.ts';
import { traceKeys } from './trace-keys.ts';
import { uninstalledLibraryWarnings } from './uninstalled-libraries.ts';

interface PlanRequest {
  runId: string;
  job: EncodedJob;
  /** Absent if no task can be skipped. With `nothing`, all tasks run, and their outputs are kept. */
  skips?: 'unchanged' | 'nothing';
  /** The run that could not publish because of a conflict. It takes the place of `retryOf`, which a signature covers. */
  continues?: string | undefined;
  definitions?: JobControls['definitions'];
  rereads?: JobControls['rereads'];
  /** The tasks without `resources`. */
  unsized?: string[];
  /** Set for a job of a pipeline's steps. */
  step?: StepPosition | undefined;
}

/**
 * Plans a job: links its queries to their tables, checks its columns, secrets and destinations, and plans each task (plan-task.ts), except for those
 * that are skipped (skip-tasks.ts) or deferred until their predecessors are done. Idempotent. A job that retries a failed run takes over that run's finished tasks if their input
 * is unchanged, and plans the others anew. If the cluster requires signed jobs, the signature and permissions are checked first, so that nobody learns
 * about files that they may not read. Failures: SubmitterUnknown, PermissionDenied, InputNotFound, InputCorrupt, OutputExists, SecretNotFound,
 * StorageFailed, InvalidJob (a mistake in a query, paths of another cluster, too many instances in a task or in a `gang`).
 */
export function createPlanJob(services: FuxiServices) {
  return (request: PlanRequest): Promise<PlannedJob> =>
    withHeartbeats(() => planJob(withCachedFunctions(withTrials(services, request.job.readsTrials)), request));
}

async function planJob(
  services: FuxiServices,
  { runId, job: encoded, skips, continues, definitions = {}, rereads, unsized = [], step }: PlanRequest,
): Promise<PlannedJob> {
  const { pangu } = services;
  if (step) await logSteps(services, runId, encoded, step);
  const parsed = decodeJob(encoded);
  for (const name of unsized) parsed.tasks[name]!.isUnsized = true;
  const admitted = await pinImages(services, await admitJob(services, parsed, parsed));
  const { links, resolved } = admitted;
  const linked = withFresh(admitted.job, rereads);
  const job: Job = { ...linked, ...(skips === 'nothing' && { fresh: true }), ...(continues && { retryOf: continues }) };
  const neededMemory = readNeededMemory(pangu, job);
  try {
    const programs = await admittedPrograms(pangu, admitted);
    for (const [name, hash] of Object.entries({ ...job.selection, ...definitions }))
      if (Object.hasOwn(programs, name)) programs[name]!.versions[DEFINITION] = hash;
    const scope = await findKeptScope(services, job, {
      fresh: admitted.job.fresh,
      continues: linked.fresh === true && skips !== 'nothing' ? job.retryOf : undefined,
    });
    const saving = { ...scope.saving!, shared: sharedFilesOf(runId, job) };
    const indexes = skips ? await readIndexes(pangu, scope) : [];
    await logRun(services, runId, resolved, indexes);
    const { digest, finished } = await continueFailedRun(services, runId, { parsed, job, programs });
    const verdicts = skips ? await skipTasks(services, { runId, job, programs, indexes, finished }) : new Map<string, Verdict>();
    const toRun = job.order.filter((name) => !Object.hasOwn(finished?.done ?? {}, name) && verdicts.get(name)?.kind !== 'skipped');
    if (toRun.length > 0) await assertQueriesAreValid(services, resolved);
    const declaredStages = await planStages(pangu, Object.values(job.tasks));
    if (!finished?.isPublished) for (const name of job.order) await assertDestinationIsFree(services, resolved, job.tasks[name]!);
    assertNoProblems(await columnProblems(services, job, toRun));
    // A retry or a promotion takes this directory over, also if all tasks are skipped.
    await pangu.mkdir(jobDirectory(runId), { recursive: true });
    await storeFiles(pangu, runId, job);

    const { tasks, stages }: Required<TaskPlan> = { tasks: {}, stages: {} };
    for (const name of job.order) {
      // A deferred task needs no I/O here, so thousands of them would block the worker.
      await nextTurn();
      const task = job.tasks[name]!;
      // Published rows keep the code that has made them.
      if (task.cursor && !finished?.isPublished) await writeCode(pangu, runId, name, await planCode(services, job, task, programs));
      if (Object.hasOwn(finished?.done ?? {}, name)) {
        tasks[name] = finished!.planned[name]!;
        continue;
      }
      const secrets = await planSecrets(services, job, task);
      const sources = shuffleSourcesOf(task).map((each) => ({
        ...tasks[each]!,
        name: each,
        output: job.tasks[each]!.output,
      }));
      const signed = admittedInputs(services, resolved, name);
      const request = {
        runId,
        task,
        isFresh: isFresh(linked, name) || rereadsForRebuild(linked, name),
        ...signed,
        stage: declaredStages.get(name),
        shuffleInstances: fixedInstances(task, finished),
      };
      const plan = await planOrDefer(services, request, sources, {
        verdict: verdicts.get(name),
        programs: programs[name]!,
        indexes,
        saving,
      });
      Object.assign(tasks, plan.tasks);
      Object.assign(stages, plan.stages);
      const notes = joinNotes(
        tasks[name],
        ownOutputNotes(resolved, name),
        await partialInputNotes(services, job, task),
        outdatedNotes(name, finished),
      );
      tasks[name] = { ...tasks[name]!, programs: programs[name]!.versions, ...secrets, ...signed, ...notes };
      if (toRun.includes(name)) Object.assign(tasks[name], await planInputRights(pangu, runId, resolved, name));
    }
    const steps = toRun.filter((name) => tasks[name]!.stepAfter !== undefined);
    await inParallel(steps, TASKS_AT_ONCE, (name) => makeDirectories(pangu, runId, job.tasks[name]!));
    const { done, repairs, isPublished, publication, warnings } = finished ?? {};
    const jobNotes = isPublished
      ? asWarnings(warnings)
      : joinNotes(
          trialNotes(resolved),
          asWarnings(admitted.warnings),
          asWarnings(await services.otherRuns?.replacedOutputNotes(job)),
          asWarnings(await abandonedInputWarnings(services, resolved)),
          asWarnings(await numbersAsTextWarnings(services, resolved)),
          asWarnings(await uninstalledLibraryWarnings(pangu, job)),
        );
    const keys = await traceKeys(services, job);
    return {
      ...(keys && { keys }),
      runId,
      tasks,
      digest,
      neededMemory: await neededMemory,
      cores: await coresForQueries(
        services,
        toRun.map((name) => job.tasks[name]!),
      ),
      ...jobNotes,
      ...(Object.keys(links).length > 0 ? { links } : {}),
      ...(Object.keys(stages).length > 0 ? { stages } : {}),
      ...(Object.values(tasks).some((task) => task.skipping) ? { kept: scope } : {}),
      ...(done ? { finished: { done, repairs: repairs!, ...(isPublished ? { isPublished, publication } : {}) } } : {}),
    };
  } catch (error) {
    throw asJobFailure(error, 'planning');
  }
}

async function coresForQueries(services: FuxiServices, tasks: readonly Task[]): Promise<number | undefined> {
  if (tasks.filter(({ program }) => program.kind === 'sql').length <= SMALL_QUERIES_MIN) return undefined;
  const capacity = await findCapacity(services, { cpu: 1, memoryMiB: 1, virtual: {} });
  return capacity === NO_CAPACITY ? undefined : capacity.cores;
}

/** @param sources the tasks whose shuffles it reads */
async function planOrDefer(
  services: FuxiServices,
  request: TaskToPlan,
  sources: readonly (ShuffleWriter & PlannedTask)[],
  {
    verdict,
    programs,
    indexes,
    saving,
  }: { verdict: Verdict | undefined; programs: TaskPrograms; indexes: KeptIndex[] } & Pick<SkippableTask, 'saving'>,
): Promise<TaskPlan> {
  const { runId, task, stage } = request;
  if (verdict?.kind === 'skipped') return { tasks: { [task.name]: verdict.plan } };
  const paired = sources.filter((each) => shuffleBetween(each, task.name) === 'one-to-one');
  const maySkip = verdict?.kind === 'undecided';
  const isOnlyOrdered = !maySkip && !task.when && sources.length === 0 && plannedSourcesOf(task).length === 0 && !readsStorage(task);
  const isDeferred = (waitsForInput(task) && !isOnlyOrdered) || task.cacheKey || task.queryKey || paired.some((each) => each.isDeferred);
  const isGuess = isDeferred && paired.length > 0;
  const readers = sources.length === 0 || stage || isGuess ? undefined : await planShuffle(services, runId, task, sources);
  const shuffleInstances = request.shuffleInstances ?? readers;
  if (isDeferred) {
    const stepAfter = maySkip ? undefined : onlySourceOf(task);
    const skipping = maySkip ? { skipping: verdict.isFresh ? { isFresh: verdict.isFresh } : {} } : {};
    return {
      tasks: { [task.name]: { ...(await deferTask(services, task, shuffleInstances)), ...skipping, ...(stepAfter && { stepAfter }) } },
    };
  }
  if (verdict?.kind !== 'undecided') return planTask(services, { ...request, shuffleInstances });
  const examined = verdict.examined ?? (await examineTask(services, runId, task, programs));
  return planOrSkip(services, {
    ...request,
    shuffleInstances,
    examined,
    keptRuns: keptRunsOf(indexes, task.name),
    isFresh: verdict.isFresh,
    saving,
  });
}

/** Plans only the tasks with `when: failed`, for a job that has failed before it had a plan. Failures: as for `planJob`. */
export function createPlanFailureTasks(services: FuxiServices) {
  return async function planFailureTasks({ runId, job: encoded }: PlanRequest): Promise<PlannedJob> {
    const parsed = decodeJob(encoded);
    const handlers = Object.entries(parsed.tasks).filter(([, { when }]) => when === 'failed');
    const admitted = await admitJob(services, parsed, { ...parsed, tasks: Object.fromEntries(handlers) });
    const { job, links, resolved } = await pinImages(services, admitted);
    try {
      await storeFiles(services.pangu, runId, job);
      const tasks = Object.fromEntries(
        parsed.order.map((name): [string, PlannedTask] => [name, { ...NO_INPUT, instances: 0, isDeferred: true }]),
      );
      for (const [name, task] of handlers)
        Object.assign(
          tasks[name]!,
          await planSecrets(services, job, task),
          admittedInputs(services, resolved, name),
          await planInputRights(services.pangu, runId, resolved, name),
        );
      return { runId, tasks, links };
    } catch (error) {
      throw asJobFailure(error, 'planning');
    }
  };
}

async function deferTask(services: FuxiServices, task: Task, shuffleInstances: number | undefined): Promise<PlannedTask> {
  const { forEach, instances, when } = task;
  const isListed = forEach && !isFromTask(forEach);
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
  const readsFinished = shuffleSourcesOf(task).some((name) => finished && Object.hasOwn(finished.done, name));
  return readsFinished ? finished!.planned[task.name]!.instances : undefined;
}
