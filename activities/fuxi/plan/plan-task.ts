/**
 * Plans one task: creates its private directories, finds its input and cuts it into splits. A file that can't be split is marked `whole`, and a large
 * SQL task is divided into stages (`cutTask`). Failures: InputNotFound, InputCorrupt, InvalidJob.
 */

import { isDeepStrictEqual } from 'node:util';
import { asWarnings, joinNotes, type Notes, notesAbout } from '../../../services/base/notes.ts';
import type { InputFormat, SplitsFile, TableReading } from '../../../services/datasets/contract.ts';
import { isPackedName } from '../../../services/datasets/core/compression.ts';
import { formatTraits } from '../../../services/datasets/core/formats.ts';
import { outputDirectory, outputsOf, type SideInputs, taskDirectory } from '../../../services/fuxi/contract.ts';
import { refusedColumn } from '../../../services/fuxi/core/columns/column-support.ts';
import { encodeProgram, encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import { isFromTask } from '../../../services/fuxi/core/document/for-each.ts';
import { hasInput, sideInputsOf, tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { FilesInput, OneDestination, TableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { allowsParts } from '../../../services/fuxi/core/document/job.ts';
import type { InstanceInputs, PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { INSTANCES_IN_JOB_MAX, INSTANCES_MAX } from '../../../services/fuxi/core/plan/shards.ts';
import { sourceTypesOf } from '../../../services/fuxi/core/plan/source-types.ts';
import { estimateSplitCounts, planSplits, RANGES_MAX } from '../../../services/fuxi/core/plan/splits.ts';
import { hasShuffle, skipsByInstance } from '../../../services/fuxi/core/reuse/skipping.ts';
import { CONTAINERS_MAX } from '../../../services/fuxi/core/task-master/container-wants.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { heartbeat, withHeartbeats } from '../../heartbeats.ts';
import { checkAdmitted } from '../admit/check-submitter.ts';
import { giveCursor } from '../cursors/give-cursor.ts';
import { refuse } from '../failures.ts';
import { type PlannedFile, versionsOf } from '../inputs/find-input.ts';
import { type FoundTable, findRejectedTable, findTaskTable, optionsOf, readTableFiles, tableInputOf } from '../inputs/find-tables.ts';
import { allFilesOf, findTaskInputs, hiddenFileNotes, type TaskInputs } from '../inputs/find-task-inputs.ts';
import { findTreeTable, withMissingRowsWarning } from '../inputs/find-tree-table.ts';
import { recordInputs } from '../record/observe-inputs.ts';
import type { KeptCalls } from '../reuse/kept-calls.ts';
import type { JobSecrets } from '../run/read-rows.ts';
import type { FuxiServices } from '../services.ts';
import { cutTask } from './cut-task.ts';
import { findCapacity } from './find-capacity.ts';
import { withoutPassedChecks } from './plan-checks.ts';
import { planCopy } from './plan-copy.ts';
import { extractStages } from './plan-extract.ts';
import { planFiles } from './plan-files.ts';
import { mirrorStages } from './plan-mirror.ts';
import { inferTableSchema, planQuery } from './plan-query.ts';
import { planStages } from './plan-stages.ts';
import { planRowRanges, planValues, planValueTypes, wholeSplits } from './plan-tables.ts';
import { withPreviews } from './preview-tables.ts';
import { storeIfLarge, storeInputsIfLarge } from './store-plan.ts';

export interface TaskToPlan {
  runId: string;
  task: Task;
  /** For checks: the attempt that wrote the rows has run their query, and found no problem. */
  hasPassedInAttempt?: boolean | undefined;
  /** The number of instances, if the task reads a shuffle. */
  shuffleInstances?: number | undefined;
  /** The plan of a task that the document itself declares as a stage of a query. */
  stage?: PlannedTask | undefined;
  admitted?: PlannedTask['admitted'] | undefined;
  /** The user has forced the task to run, even if it is unchanged. */
  isFresh?: boolean | undefined;
  /** Its inputs, if the caller has found them already. */
  found?: TaskInputs;
  /** For a stage whose caller has opened its tables, and records their versions. */
  opened?: Record<string, FoundTable>;
  /** Set if the task has batches of files, and may be skipped. */
  keptCalls?: KeptCalls | undefined;
  /** The tables of the earlier tasks that this one reads, and the job's secrets. */
  earlier?: { tables: Record<string, TaskTable>; secrets: JobSecrets };
}

export const NO_INPUT = { bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };

export async function planTask(services: FuxiServices, request: TaskToPlan): Promise<TaskPlan> {
  const { pangu } = services;
  const { runId, stage, earlier } = request;
  const { name, forEach, checks } = request.task;
  const directory = taskDirectory(runId, name);
  const found = request.found ?? (await findTaskInputs(services, request.task));
  checkAdmitted(found, request.admitted);
  const versions = request.opened ? {} : await recordInputs(pangu, runId, found);
  const passed: TaskPlan = { tasks: { [name]: { ...NO_INPUT, instances: 1, hasPassed: true, ...versions } } };
  // The attempt has run the query without the catalogue's functions.
  if (request.hasPassedInAttempt && isDeepStrictEqual(found.task.program, request.task.program)) return passed;
  const opened = request.opened ? { task: found.task, tables: request.opened } : await openTables(services, request, found);
  const { input, ...tables } = opened.tables;
  const origin = { ...versions, sourceTypes: sourceTypesOf(found.task, opened.tables, found.definitions) };
  const task = checks ? await withoutPassedChecks(services, opened.task, checks, Object.values(opened.tables)) : opened.task;
  if (!task) return passed;
  await makeDirectories(pangu, runId, request.task);
  const { sideInputs, ...sideNotes } = await planSideInputs(services, directory, task, found.sideInputs, tables);
  const source = isFromTask(forEach) ? await findTaskTable(services, runId, earlier!.tables[forEach.task]!) : undefined;
  const values = forEach && (await planValues(services, task, source && { table: source, secrets: earlier!.secrets }));
  const planned: PlannedTask = {
    ...(stage
      ? { ...stage, ...(await storeInputsIfLarge(pangu, directory, stage)) }
      : await planInput(services, { ...request, task }, found.files, input)),
    ...(hasInput(task, 'local') && (await withHeartbeats(() => planFiles(services, request, found)))),
    ...(values ? { instances: values.length, instanceValues: await storeIfLarge(pangu, `${directory}/values`, values) } : {}),
    ...(source ? planValueTypes(task, source) : {}),
    ...(sideInputs
      ? { sideInputs, tableBytes: allFilesOf({ ...found, tables: opened.tables }).reduce((sum, { size }) => sum + size, 0) }
      : {}),
    ...(task.program.kind === 'sql' && !isDeepStrictEqual(task.program, request.task.program) && { query: encodeProgram(task.program) }),
  };
  if (task.gang && planned.instances > INSTANCES_IN_JOB_MAX)
    throw refuse(
      'InvalidJob',
      `task ${name} is a gang of ${planned.instances} instances; at most ${INSTANCES_IN_JOB_MAX} can start at once`,
    );

  const { size, notes: cutNotes, ...cut } = await cutTask(services, { ...request, task }, planned);
  const tasks = cut.stages ? await planStageTasks(pangu, runId, cut.stages) : { [name]: planned };
  let slots: number | undefined;
  for (const each of Object.values(tasks)) {
    if (size) each.size = size;
    if (each.instances <= CONTAINERS_MAX && !each.isSizedLate) continue;
    slots ??= (await findCapacity(services, task.resources)).slots;
    each.slots = slots;
  }
  const cursor = found.cursor && (await giveCursor(services, request, found.cursor));
  const reading = cursor?.isResumed ? undefined : (extractStages(task) ?? (await mirrorStages(services, task)));
  if (reading) tasks[reading[0]!.name] = { ...NO_INPUT, instances: 1 };
  const stages = reading ?? cut.stages;
  const notes = joinNotes(cursor, planned, sideNotes, cutNotes, hiddenFileNotes(found));
  tasks[name] = { ...tasks[name]!, ...notes, ...origin };
  return { tasks, ...(stages ? { stages: { [name]: stages.map(encodeTask) } } : {}) };
}

export async function planStageTasks(pangu: PanguClient, runId: string, stages: readonly Task[]): Promise<TaskPlan['tasks']> {
  for (const stage of stages) await makeDirectories(pangu, runId, stage);
  const tasks: TaskPlan['tasks'] = {};
  for (const [name, planned] of await planStages(pangu, stages))
    tasks[name] = { ...planned, ...(await storeInputsIfLarge(pangu, taskDirectory(runId, name), planned)) };
  return tasks;
}

export async function makeDirectories(pangu: PanguClient, runId: string, { name, output }: Task): Promise<void> {
  for (const outputIndex of outputsOf<OneDestination>(output).keys())
    await pangu.mkdir(outputDirectory(runId, name, outputIndex), { recursive: true });
}

export async function openTables(
  services: FuxiServices,
  { runId, earlier }: TaskToPlan,
  found: TaskInputs,
): Promise<{ task: Task; tables: Record<string, FoundTable> }> {
  const { task } = found;
  const tableOf = (source: string): Promise<FoundTable> => findTaskTable(services, runId, earlier!.tables[source]!);
  const tables: Record<string, FoundTable> = {};
  async function open(name: string, source: TableSource): Promise<FoundTable> {
    if (source.kind === 'task' && source.isRejected) return findRejectedTable(services, runId, earlier!.tables[source.task]!);
    if (source.kind === 'task') return withMissingRowsWarning(await tableOf(source.task), earlier!.tables[source.task]!);
    if (source.kind !== 'tree-table') return readTableFiles(services, task, name, found.tables[name]!);
    const { files, ...notes } = await findTreeTable(services.pangu, { runId, task: task.name }, source, earlier!.tables[source.writer]!);
    const table = await readTableFiles(services, task, name, { files });
    return { ...table, ...joinNotes(table, notes) };
  }
  for (const [name, source] of Object.entries(tablesOf(task))) {
    const table = (tables[name] = await open(name, source));
    const problem = refusedColumn(table.reading.columns, task.program);
    if (problem) throw refuse('InvalidJob', `the input of task ${task.name}: ${problem}`);
  }
  return withPreviews(services, found, tables, tableOf);
}

/** Plans the main input: the files of pipes, or the table `input`. */
async function planInput(
  services: FuxiServices,
  request: TaskToPlan,
  piped: PlannedFile[],
  table: FoundTable | undefined,
): Promise<PlannedTask> {
  const { runId, task, shuffleInstances } = request;
  const instances = shuffleInstances ?? (task.instances === 'auto' ? 1 : task.instances);
  const format = table ? { kind: table.format } : task.inputs.input?.kind === 'files' ? task.inputs.input.format : undefined;
  if (!format) return { ...NO_INPUT, instances };

  const files = table?.files ?? piped;
  const query = await planQuery(services, task, files, table);
  const isWhole = task.forEach !== undefined || (table !== undefined && !task.isBatched && task.program.kind !== 'sql');
  const countsRows = !isWhole && task.isBatched && format.kind === 'parquet';
  const { splits, ...inputs } = isWhole
    ? { splits: wholeSplits(files, query.table), bytes: [], preferred: [], nodes: [] }
    : countsRows
      ? await planRowRanges(services, task, table!)
      : await splitFiles(services, request, files, format, query);
  if (splits.instances.length > INSTANCES_MAX) throw limitExceeded(task, `${splits.instances.length} instances`, INSTANCES_MAX);
  const { input } = task.inputs;
  const encoding = input?.kind === 'files' ? encodingOfLines(input) : undefined;
  const directory = taskDirectory(runId, task.name);
  const isRepeated = isWhole && instances > 1 && !task.gang;
  const notes = joinNotes(query, asWarnings(isRepeated ? ['each instance gets the whole input; to divide it, set "batches"'] : []));
  return {
    ...(await storeInputsIfLarge(services.pangu, directory, inputs)),
    instances: isWhole ? instances : splits.instances.length,
    splits: await storeIfLarge(services.pangu, `${directory}/splits`, { ...splits, encoding }),
    ...(table || isWhole ? { table: { format, ...(isWhole ? { isWhole } : {}), ...(countsRows ? { countsRows } : {}) } } : {}),
    inputBytes: files.reduce((sum, file) => sum + file.size, 0),
    inputFiles: files.length,
    ...notes,
  };
}

/** That of a table is a part of its reading. */
const encodingOfLines = ({ format, table }: FilesInput): string | undefined => (format.kind === 'lines' ? table?.encoding : undefined);

async function splitFiles(
  services: FuxiServices,
  { runId, task }: TaskToPlan,
  found: PlannedFile[],
  format: InputFormat,
  { instances, table }: { instances: number | 'auto'; table?: TableReading | undefined },
): Promise<{ splits: SplitsFile } & InstanceInputs> {
  const { text: isText, cut } = formatTraits(format);
  const uncut = new Set(table?.uncut);
  // With `mayFail`, a wrong row boundary could go unnoticed.
  const mayDivide =
    format.kind === 'csv' && instances === 'auto' && allowsParts(task) && !hasShuffle(task) && !skipsByInstance(task) && !task.mayFail;
  const rowStarts =
    mayDivide && table && found[0]
      ? await services.sql.rowStarts(tableInputOf(found, 'csv'), table, found[0].splitBytes, () => heartbeat())
      : [];
  const files = found.map((file, i) =>
    cut === 'never' || uncut.has(i) || (isText && isPackedName(file.path))
      ? { ...file, whole: true, cuts: rowStarts[i], record: format.kind === 'file' }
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
  const { splits, ...inputs } = planSplits(files, instances, skipsByInstance(task));
  const { program } = task;
  const copy = program.kind === 'copy' ? await planCopy(services, runId, task.name, program.to, files) : {};
  return { splits: { ...splits, ...versionsOf(files), ...copy, ...(table ? { table } : {}) }, ...inputs };
}

/** Plans the side inputs of pipes, and the other tables of a query. */
async function planSideInputs(
  services: FuxiServices,
  directory: string,
  task: Task,
  piped: TaskInputs['sideInputs'],
  tables: Record<string, FoundTable>,
): Promise<{ sideInputs?: SideInputs } & Notes> {
  const planned: SideInputs = {};
  const notes = Object.values<Notes>(tables);
  const add = async (name: string, files: PlannedFile[], format: InputFormat, reading?: TableReading, encoding?: string): Promise<void> => {
    const splits = { ...wholeSplits(files, reading), encoding };
    planned[name] = { kind: 'files', format, splits: await storeIfLarge(services.pangu, `${directory}/splits`, splits) };
  };
  for (const [name, input] of sideInputsOf(task)) {
    const { format, table: options } = input;
    const reading = await inferTableSchema(services, task, piped[name]!, format, optionsOf(task, name, options));
    await add(name, piped[name]!, format, reading, encodingOfLines(input));
    notes.push(notesAbout(name, reading));
  }
  for (const [name, { files, format, reading }] of Object.entries(tables)) await add(name, files, { kind: format }, reading);
  return { ...(Object.keys(planned).length > 0 && { sideInputs: planned }), ...joinNotes(...notes) };
}

function limitExceeded(task: Task, what: string, max: number): Error {
  return refuse('InvalidJob', `task ${task.name} would have ${what}; at most ${max} are allowed: set "splitBytes" or "instances"`);
}
