import { createHash } from 'node:crypto';
import { activityInfo, heartbeat } from '@temporalio/activity';
import { hasCode } from '../../services/base/errors.ts';
import { newId } from '../../services/base/ids.ts';
import { describeProblems } from '../../services/base/problems.ts';
import { quantity } from '../../services/base/units.ts';
import type { Splits, SplitsFile } from '../../services/datasets/contract.ts';
import { compressionOf } from '../../services/datasets/core/compression.ts';
import { formatTraits } from '../../services/datasets/core/formats.ts';
import { isOssPath, parseObjectPath } from '../../services/datasets/core/object-path.ts';
import { outputDirectory, outputsOf, rangesDirectory, type SideInputs, taskDirectory } from '../../services/fuxi/contract.ts';
import { INSTANCES_MAX } from '../../services/fuxi/core/document-schema.ts';
import { holdsInput } from '../../services/fuxi/core/holds-input.ts';
import { type Job, type OneDestination, publishedOutput, shuffleBetween, type Task } from '../../services/fuxi/core/job.ts';
import type { FinishedTasks, InstanceInputs, PlannedJob, PlannedTask } from '../../services/fuxi/core/planned-job.ts';
import { INSTANCES_IN_JOB_MAX } from '../../services/fuxi/core/shards.ts';
import { estimateSplitCounts, planSplits, RANGES_MAX } from '../../services/fuxi/core/splits.ts';
import { type PanguClient, PanguError } from '../../services/pangu/contract.ts';
import { checkSubmitter } from './check-submitter.ts';
import { cutTask } from './cut-task.ts';
import { asJobFailure, refuse } from './failures.ts';
import { type PlannedFile, versionsOf } from './find-input.ts';
import { dropOutdated, takeOverFinished } from './finished-tasks.ts';
import { planCopy } from './plan-copy.ts';
import { planQuery, readTable } from './plan-query.ts';
import { planStages } from './plan-stages.ts';
import type { FuxiServices } from './services.ts';
import { findTaskInputs, type TaskInputs } from './task-inputs.ts';

/**
 * Plans a job: finds its input files, cuts them into splits, creates its private directories and checks that its destinations do not exist. A file
 * that can't be split is marked `whole`, and a large SQL task is divided into stages (`cutTask`). Idempotent. A job that retries a failed run takes
 * over that run's finished tasks if their input is unchanged, and plans the others anew. If the cluster requires signed jobs, the signature and
 * permissions are checked first, so that nobody learns about files that they may not read. Failures: SubmitterUnknown, PermissionDenied,
 * InputNotFound, InputCorrupt, OutputExists, StorageFailed, InvalidJob (a mistake in a query, paths of another cluster, too many instances in a task
 * or in a `gang`, whose instances all start at once).
 */
export function createPlanJob(services: FuxiServices) {
  return async function planJob({ runId, job }: { runId: string; job: Job }): Promise<PlannedJob> {
    const { pangu, submitters } = services;
    if (submitters) await checkSubmitter(submitters, job, activityInfo().workflowExecution!.workflowId, Date.now());
    await assertQueriesAreValid(services, job);
    try {
      const digest = createHash('sha256').update(JSON.stringify(job.tasks)).digest('base64url');
      const taken = job.retryOf === undefined ? undefined : await takeOverFinished(pangu, { runId, from: job.retryOf, digest });
      const finished = taken && (await dropOutdated(services, runId, job, taken));
      const declaredStages = await planStages(pangu, Object.values(job.tasks));
      for (const name of job.order) await assertDestinationIsFree(services, job, job.tasks[name]!);
      const tasks: Record<string, PlannedTask> = {};
      const stages: Record<string, Task[]> = {};
      for (const name of job.order) {
        const task = job.tasks[name]!;
        if (finished && Object.hasOwn(finished.done, name)) {
          tasks[name] = finished.planned[name]!;
          continue;
        }
        await makeDirectories(pangu, runId, task);
        const found = await findTaskInputs(services, task);
        const sideInputs = await planSideInputs(services, runId, task, found.sideInputs);
        const stage = declaredStages.get(name);
        const planned = {
          ...(stage
            ? { ...stage, ...(await storeFactsIfLarge(pangu, taskDirectory(runId, name), stage)) }
            : await planTask(services, runId, job, task, found.files, tasks)),
          ...fixedInstances(task, finished),
          ...(sideInputs ? { sideInputs } : {}),
        };
        if (task.gang && planned.instances > INSTANCES_IN_JOB_MAX)
          throw refuse(
            'InvalidJob',
            `task ${name} is a gang of ${planned.instances} instances; at most ${INSTANCES_IN_JOB_MAX} can start at once`,
          );
        tasks[name] = planned;
        const cut = await cutTask(services, runId, task, planned);
        if (cut.stages) {
          stages[name] = cut.stages;
          for (const each of cut.stages) await makeDirectories(pangu, runId, each);
          Object.assign(tasks, Object.fromEntries(await planStages(pangu, cut.stages)));
        }
        const added = [...cut.notes, ...outdatedNotes(name, finished)];
        const notes = added.length > 0 ? { notes: [...(planned.notes ?? []), ...added] } : {};
        tasks[name] = { ...tasks[name]!, ...notes, fingerprints: found.fingerprints };
        heartbeat(name);
      }
      return {
        runId,
        tasks,
        digest,
        ...(Object.keys(stages).length > 0 ? { stages } : {}),
        ...(finished ? { finished: { done: finished.done, repairs: finished.repairs } } : {}),
      };
    } catch (error) {
      throw asJobFailure(error, 'planning');
    }
  };
}

/** Validates SQL up front. Otherwise an error in the query of a downstream task would appear only after the upstream tasks have run. */
async function assertQueriesAreValid({ sql }: FuxiServices, job: Job): Promise<void> {
  const isLaterQuery = ({ program, input }: Task): boolean => 'sql' in program && input.kind === 'shuffle';
  const problems = Object.values(job.tasks).some(isLaterQuery) ? await sql.problems(job) : [];
  if (problems.length > 0) throw refuse('InvalidJob', describeProblems(problems), { details: [problems] });
}

async function makeDirectories(pangu: PanguClient, runId: string, { name, output }: Task): Promise<void> {
  for (const outputIndex of outputsOf<OneDestination>(output).keys())
    await pangu.mkdir(outputDirectory(runId, name, outputIndex), { recursive: true });
}

function outdatedNotes(name: string, { outdated = {} }: Pick<FinishedTasks, 'outdated'> = {}): string[] {
  return Object.hasOwn(outdated, name) ? [`its result from the failed run is not reused, because ${outdated[name]}`] : [];
}

/** Pins the instance count of a task that reads from a finished task, whose output is already partitioned for that many readers. */
function fixedInstances(task: Task, finished: FinishedTasks | undefined): { instances?: number } {
  const readsFinished = task.input.kind === 'shuffle' && task.input.from.some((name) => finished && Object.hasOwn(finished.done, name));
  return readsFinished ? { instances: finished!.planned[task.name]!.instances } : {};
}

async function planTask(
  services: FuxiServices,
  runId: string,
  job: Job,
  task: Task,
  found: PlannedFile[],
  planned: Record<string, PlannedTask>,
): Promise<PlannedTask> {
  const none = { bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
  if (task.input.kind === 'none') return { ...none, instances: task.instances === 'auto' ? 1 : task.instances };
  if (task.input.kind === 'shuffle') {
    const sources = task.input.from.map((name) => job.tasks[name]!);
    if (sources.some((source) => shuffleBetween(source, task.name) === 'range'))
      await services.pangu.mkdir(rangesDirectory(runId, task.name), { recursive: true });
    const pairedSource = sources.find((source) => shuffleBetween(source, task.name) === 'one-to-one');
    if (pairedSource) return { ...none, instances: sameInstances(task, pairedSource, planned[pairedSource.name]!.instances) };
    if (task.instances !== 'auto') return { ...none, instances: task.instances };
    const bytes = sources.reduce((sum, { name }) => sum + planned[name]!.inputBytes, 0);
    return { ...none, instances: 'operator' in task.program ? rangeCountFor(bytes) : await containersThatFit(services, task) };
  }

  const { format } = task.input;
  const { text: decompress, cut } = formatTraits(format);
  const { instances, table, notes } = await planQuery(services, task, found);
  const uncut = new Set(table?.uncut);
  const files = found.map((file, i) =>
    cut === 'never' || uncut.has(i) || (decompress && compressionOf(file.path))
      ? { ...file, whole: true, record: format.kind === 'file' }
      : file,
  );
  if (format.kind === 'fixed') {
    const misaligned = files.find((file) => file.size % format.bytes !== 0);
    if (misaligned)
      throw refuse('InputCorrupt', `${misaligned.path} has ${misaligned.size} bytes, not a multiple of the record length ${format.bytes}`);
  }
  const { instancesMin, rangesMax } = estimateSplitCounts(files, instances);
  if (instancesMin > INSTANCES_MAX) throw limitExceeded(task, `${instancesMin} instances`, INSTANCES_MAX);
  if (rangesMax > RANGES_MAX) throw limitExceeded(task, `${rangesMax} splits`, RANGES_MAX);
  const { splits, ...facts } = planSplits(files, instances);
  if (splits.instances.length > INSTANCES_MAX) throw limitExceeded(task, `${splits.instances.length} instances`, INSTANCES_MAX);
  const inputBytes = files.reduce((sum, file) => sum + file.size, 0);
  const { program } = task;
  const copy = 'operator' in program && program.operator === 'copy' ? await planCopy(services, runId, task.name, program.to, files) : {};
  const directory = taskDirectory(runId, task.name);
  const storedSplits = await storeSplitsIfLarge(services.pangu, directory, {
    ...splits,
    ...versionsOf(files),
    ...copy,
    decompress,
    ...(table ? { table } : {}),
  });
  const storedFacts = await storeFactsIfLarge(services.pangu, directory, facts);
  return { ...storedFacts, instances: splits.instances.length, splits: storedSplits, inputBytes, inputFiles: files.length, ...notes };
}

async function planSideInputs(
  services: FuxiServices,
  runId: string,
  task: Task,
  found: TaskInputs['sideInputs'],
): Promise<SideInputs | undefined> {
  if (!task.sideInputs) return undefined;
  const directory = taskDirectory(runId, task.name);
  const planned: SideInputs = {};
  for (const [name, { format, table: options }] of Object.entries(task.sideInputs)) {
    const files = found[name]!.map((file) => ({ ...file, whole: true }));
    const table = await readTable(services, task, files, format, options);
    const decompress = formatTraits(format).text;
    const splits = { ...planSplits(files, 1).splits, ...versionsOf(files), decompress, ...(table ? { table } : {}) };
    planned[name] = { kind: 'files', format, splits: await storeSplitsIfLarge(services.pangu, directory, splits) };
  }
  return planned;
}

function sameInstances(task: Task, source: Task, instances: number): number {
  if (task.instances === 'auto' || task.instances === instances) return instances;
  const why = `reads ${source.name} "one-to-one", which has ${quantity(instances, 'instance')}`;
  throw refuse('InvalidJob', `task ${task.name} has "instances": ${task.instances}, but ${why}; leave out its "instances"`);
}

/** Longest JSON text of splits that stays inline, because Temporal's payloads should be small. */
const SPLITS_TEXT_MAX = 2_000;

/** Returns the splits inline if they are small, and otherwise the path of a file that holds them. Each batch of the task carries the result. */
async function storeSplitsIfLarge(pangu: PanguClient, directory: string, splits: SplitsFile): Promise<Splits> {
  const text = JSON.stringify(splits);
  return text.length <= SPLITS_TEXT_MAX ? splits : await writeUniqueFile(pangu, `${directory}/splits`, text);
}

/** Moves a large task's "facts" (its instances' input sizes and preferred nodes) to a file, so that a plan of 100 tasks fits a Temporal payload. */
async function storeFactsIfLarge(
  pangu: PanguClient,
  directory: string,
  facts: InstanceInputs,
): Promise<InstanceInputs & { facts?: string }> {
  if (facts.bytes.length <= INSTANCES_IN_JOB_MAX) return facts;
  return { bytes: [], preferred: [], nodes: [], facts: await writeUniqueFile(pangu, `${directory}/facts`, JSON.stringify(facts)) };
}

/** Writes `text` to a uniquely named file, because a timed-out activity attempt may still be writing while its retry runs. */
async function writeUniqueFile(pangu: PanguClient, name: string, text: string): Promise<string> {
  const path = `${name}-${newId()}.json`;
  await pangu.writeFile(path, text, { parents: true });
  return path;
}

function limitExceeded(task: Task, what: string, max: number): Error {
  return refuse('InvalidJob', `task ${task.name} would have ${what}; at most ${max} are allowed: set "splitBytes" or "instances"`);
}

async function assertDestinationIsFree({ pangu, ossFiles }: FuxiServices, job: Job, task: Task): Promise<void> {
  const published = publishedOutput(task);
  if (!published) return;
  const { directory, overwrite } = published;
  // Overwritten objects can't be recovered, because OSS has no trash.
  if (overwrite && isOssPath(directory) && holdsInput(job, directory))
    throw refuse('InvalidJob', `${directory} can have input of this job, and "overwrite" would delete it; choose another destination`);
  if (isOssPath(directory)) {
    const { bucket, key } = parseObjectPath(directory);
    const { objects } = await ossFiles.list({ bucket, prefix: `${key}/` }).catch((error) => {
      if (!hasCode(error, 'NoSuchBucket')) throw error;
      throw refuse('StorageFailed', `${directory} is in no bucket; make it with: feitian oss mb ${bucket}`, { cause: error });
    });
    if (overwrite || objects.length === 0) return;
    throw refuse('OutputExists', `${directory} already has objects; remove them, or set "overwrite": true next to its filePattern`);
  }
  if (overwrite) return;
  try {
    await pangu.stat(directory);
  } catch (error) {
    if (error instanceof PanguError && error.code === 'ENOENT') return;
    throw error;
  }
  throw refuse('OutputExists', `${directory} already exists; remove it, or set "overwrite": true next to its filePattern`);
}

/** Most instances that `auto` chooses. In a shuffle, each source instance writes a part for each target instance, so more rarely pay off. */
const AUTO_INSTANCES_MAX = 500;
/** Input bytes that one instance can merge within the memory of a default container. */
const INSTANCE_MERGE_BYTES = 64 << 20;

const rangeCountFor = (bytes: number): number => Math.min(AUTO_INSTANCES_MAX, Math.max(1, Math.ceil(bytes / INSTANCE_MERGE_BYTES)));

/** The number of instances that could run at the same time, so that a shuffle without a given number of instances uses the whole cluster. */
async function containersThatFit({ fuxiMaster }: FuxiServices, task: Task): Promise<number> {
  const { nodes } = await fuxiMaster.nodes({});
  const fit = nodes.map(({ cpu, memoryMiB }) => Math.floor(Math.min(cpu / task.resources.cpu, memoryMiB / task.resources.memoryMiB)));
  const together = fit.reduce((sum, count) => sum + count, 0);
  return Math.min(AUTO_INSTANCES_MAX, Math.max(1, together));
}
