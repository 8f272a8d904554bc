/** What the planners of all steps of a task with `cache.by` share (core/plan/key-stages.ts). */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import type { TableReading } from '../../../services/datasets/contract.ts';
import { attemptPath, NO_WINNER, outputDirectory, taskDirectory } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { decodeInput, type EncodedInput, encodeInput } from '../../../services/fuxi/core/document/source-encoding.ts';
import {
  DIGEST_COLUMNS,
  type JoinStep,
  joinStage,
  type KeyColumns,
  type KeyStep,
  type KeyStepRequest,
  lastStep,
  stageNameOf,
} from '../../../services/fuxi/core/plan/key-stages.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import type { KeptScope } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { winningAttempt } from '../../../services/fuxi/core/task-master/winners.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { asReadFailure, refuse } from '../failures.ts';
import { type ListedFile, LOCATE_CONCURRENCY, locateFiles, plannedFileOf } from '../inputs/find-input.ts';
import { type FoundTable, findTaskTable, tableInputOf } from '../inputs/find-tables.ts';
import type { TaskInputs } from '../inputs/find-task-inputs.ts';
import { tableFiles } from '../inputs/output-files.ts';
import type { ObservedInputs } from '../record/observe-inputs.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import type { EarlierKeys } from '../reuse/earlier-keys.ts';
import type { FuxiServices } from '../services.ts';
import { planTask, type TaskToPlan } from './plan-task.ts';
import { readStored, writeUniqueFile } from './store-plan.ts';

/** What the first planning has found. All stages read these versions, whatever changes in between. */
export interface FixedInputs extends Pick<ExaminedTask, 'found'> {
  versions: Versions;
  /** The hash of the calls' record. Absent if release 0.4 has begun the task. */
  program?: string;
  tables: Record<string, FoundTable>;
  key: KeyColumns;
  earlier: EarlierKeys | undefined;
  /** From the step `rest` on: the earlier files that stay, or their new deletion vectors. */
  carried?: ListedFile[];
}

export interface StepToPlan extends TaskToPlan, KeyStepRequest {
  /** The task's own plan, from `beginByKey`. */
  planned: PlannedTask;
  /** It reads the project's manifest, which only some steps need. */
  programs(): Promise<TaskPrograms>;
  kept: KeptScope;
  shared: SharedFiles;
}

/** A directory that no retry takes over. */
export const stepsDirectory = ({ runId, task }: TaskToPlan): string => taskDirectory(runId, stageNameOf(task.name, 'keys'));

export const storeFixed = (pangu: PanguClient, request: TaskToPlan, fixed: FixedInputs): Promise<string> =>
  writeUniqueFile(pangu, `${stepsDirectory(request)}/inputs`, JSON.stringify(encodeFixed(fixed)));

export const readFixed = async (pangu: PanguClient, path: string): Promise<FixedInputs> =>
  decodeFixed(await readStored<EncodedFixed>(pangu, path));

/** A worker of another release may plan the next step. */
type EncodedFixed = Omit<FixedInputs, 'found'> & {
  found: Omit<TaskInputs, 'task'> & { task: Omit<Task, 'inputs'> & { inputs: Record<string, EncodedInput> } };
};

const mapInputs = <From, To>(inputs: Record<string, From>, map: (input: From) => To): Record<string, To> =>
  Object.fromEntries(Object.entries(inputs).map(([port, input]) => [port, map(input)]));

function encodeFixed(fixed: FixedInputs): EncodedFixed {
  const { task } = fixed.found;
  return { ...fixed, found: { ...fixed.found, task: { ...task, inputs: mapInputs(task.inputs, encodeInput) } } };
}

function decodeFixed(fixed: EncodedFixed): FixedInputs {
  const { task } = fixed.found;
  return { ...fixed, found: { ...fixed.found, task: { ...task, inputs: mapInputs(task.inputs, decodeInput) } } };
}

/** None if the step has not run. */
export const filesOfStep = async (pangu: PanguClient, { runId, done }: StepToPlan, step: KeyStep): Promise<ListedFile[]> =>
  done[step] ? tableFiles(pangu, runId, done[step]) : [];

/** Moves the files of a stage to a directory of the task, which is kept. Idempotent. @param first the number of its first instance there */
export async function moveFiles(
  pangu: PanguClient,
  runId: string,
  table: TaskTable | undefined,
  directory: string,
  first = 0,
): Promise<ListedFile[]> {
  await pangu.mkdir(directory, { recursive: true });
  if (!table) return [];
  const { task, winners } = table;
  const paths = new Set<string>();
  await inParallel(Array(winners.instances).keys(), LOCATE_CONCURRENCY, async (instance) => {
    const attempt = winningAttempt(winners, instance);
    if (attempt === NO_WINNER) return;
    const to = attemptPath(directory, first + instance, attempt);
    paths.add(to);
    await pangu.rename(attemptPath(outputDirectory(runId, task, 0), instance, attempt), to).catch(ignoreCodes('ENOENT'));
  });
  const files = (await entriesOf(pangu, directory)).filter(({ path }) => paths.has(path));
  if (files.length < paths.size) throw refuse('StorageFailed', `${task} has lost a part of its output; run the job again`);
  return files;
}

export const digestTable = async (pangu: PanguClient, files: readonly ListedFile[]): Promise<FoundTable> => ({
  files: await locateFiles(pangu, files),
  format: 'parquet',
  reading: { columns: DIGEST_COLUMNS },
});

/** A stage has no record of its own. */
export const NOTHING_OBSERVED: ObservedInputs = { versions: {}, unversioned: [], reads: [] };

const NOTHING_FOUND = {
  files: [],
  sideInputs: {},
  fileInputs: {},
  tables: {},
  stored: {},
  definitions: {},
  observed: NOTHING_OBSERVED,
};

export async function planStage(
  services: FuxiServices,
  { runId, task: { name }, earlier }: TaskToPlan,
  task: Task,
  opened: Record<string, FoundTable>,
  found: Omit<TaskInputs, 'task'> = NOTHING_FOUND,
): Promise<Required<TaskPlan>> {
  const { tasks, stages } = await planTask(services, { runId, task, found: { ...found, task }, opened, ...(earlier && { earlier }) });
  // The task has the notes about its inputs, and how its stages run is nothing that a user could change.
  const plans = Object.entries(tasks).map(([stage, { notes: _notes, warnings: _warnings, ...planned }]) => [stage, planned]);
  return { tasks: Object.fromEntries(plans), stages: { [name]: stages?.[task.name] ?? [encodeTask(task)] } };
}

/** Plans a stage that starts the task's function, with its named inputs and rights. */
export async function planFunctionStage(
  services: FuxiServices,
  request: StepToPlan,
  { found, tables: { input: _rows, ...named } }: FixedInputs,
  stage: Task,
  input?: FoundTable,
): Promise<Required<TaskPlan>> {
  const { bound, inputRights } = request.planned;
  const plan = await planStage(services, request, stage, { ...named, ...(input && { input }) }, found);
  Object.assign(plan.tasks[stage.name]!, bound && { bound }, inputRights && { inputRights });
  return plan;
}

/** The table of a step that has run. */
export async function tableOfStep(services: FuxiServices, { runId, done }: StepToPlan, step: KeyStep): Promise<FoundTable> {
  const { files, format, reading } = await findTaskTable(services, runId, done[step]!);
  return { files, format, reading };
}

/** Files of the function's output as one table. Failures: those of `readKeyedTable`. */
export async function keyedTable(services: FuxiServices, task: string, files: readonly ListedFile[]): Promise<FoundTable> {
  const { columns, isEmpty } = await readKeyedTable(services, task, files);
  return { files: await locateFiles(services.pangu, files), format: 'parquet', reading: { columns, ...(isEmpty && { isEmpty }) } };
}

/** Merges the columns of files of the task's table. Failures: InvalidJob if no type holds all values of a column. */
export function readKeyedTable({ sql }: FuxiServices, task: string, files: readonly ListedFile[], about = ''): Promise<TableReading> {
  const input = tableInputOf(
    files.map((file) => plannedFileOf(file, [])),
    'parquet',
  );
  return sql
    .readTaskTable(input, () => heartbeat())
    .catch((error) => Promise.reject(asReadFailure(error, `the table of ${task}${about}: `)));
}

/** Plans a query that writes rows of the task's table, in the columns of its earlier and its new rows together. */
export async function planJoin(
  services: FuxiServices,
  request: StepToPlan,
  { key, earlier: kept }: FixedInputs,
  step: JoinStep,
  earlierFiles: readonly ListedFile[],
  digests?: readonly ListedFile[],
): Promise<Required<TaskPlan>> {
  const [{ pangu }, { task, done }] = [services, request];
  const earlier = done.changes!.rows < done.keys!.rows ? kept!.table : [];
  const calls = [...(await filesOfStep(pangu, request, 'restore')), ...(await filesOfStep(pangu, request, 'calls'))];
  const about = earlier.length > 0 || done.restore ? ', with the earlier rows of its unchanged keys (--fresh would call these again)' : '';
  const { columns, isEmpty } = await readKeyedTable(services, task.name, [...earlier, ...calls], about);
  const reading = { columns, ...(isEmpty && { isEmpty }) };
  const stage = joinStage(task, step, lastStep(request), key, columns);
  const tables: Record<string, FoundTable> = {};
  for (const [name, files] of Object.entries({ earlier: earlierFiles, calls }))
    if (name in stage.inputs) tables[name] = { files: await locateFiles(pangu, files), format: 'parquet', reading };
  if ('keys' in stage.inputs) tables.keys = await digestTable(pangu, digests ?? (await filesOfStep(pangu, request, 'keys')));
  return planStage(services, request, stage, tables);
}
