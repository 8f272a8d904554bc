/** Plans the steps that carry files of the earlier table of a task with `cache.by` into its new one (core/plan/key-stages.ts). */

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { activityInfo } from '@temporalio/activity';
import { keptVectorPath, vectorAt } from '../../../services/base/deletion-vectors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { outputDirectory, taskDirectory } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import { helperResources } from '../../../services/fuxi/core/document/helper-task.ts';
import { directoryOf, filesToCarry } from '../../../services/fuxi/core/plan/carried-files.ts';
import { bareStage, keySql, lastStep } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { TaskPlan } from '../../../services/fuxi/core/plan/planned-job.ts';
import { recordsOfVersion } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { ChangedRows, StaleKeys } from '../../../services/fuxi/tables-contract.ts';
import { planKeptVectors, readWrittenFiles } from '../../../services/odps/client.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import { type PanguClient, PanguError } from '../../../services/pangu/contract.ts';
import { type ListedFile, LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import { withVectorsAsFiles } from '../inputs/output-files.ts';
import { mergeInstances, planWriter } from '../publish/load-task-table.ts';
import { storeReuse } from '../reuse/find-reusable.ts';
import type { FuxiServices } from '../services.ts';
import { findCapacity } from './find-capacity.ts';
import {
  type FixedInputs,
  filesOfStep,
  moveFiles,
  planJoin,
  readKeyedTable,
  type StepToPlan,
  stepsDirectory,
  storeFixed,
} from './key-step.ts';
import { NO_INPUT } from './plan-task.ts';
import { writeUniqueFile } from './store-plan.ts';

/** How the task's table differs from the earlier one, whose files have the hash `since`. */
export interface TableChanges extends Omit<ChangedRows, 'paths'> {
  since: string;
}

/** The retry of a failed run may still need a vector that later runs have replaced. */
const REPLACED_VECTOR_MS = 2 * 24 * 3_600_000;

const pathAndSize = ({ path, size }: ListedFile): { path: string; size: number } => ({ path, size });
const sum = (files: readonly ListedFile[], of: (file: ListedFile) => number): number => files.reduce((all, file) => all + of(file), 0);
const rowsOf = ({ version }: ListedFile): number => recordsOfVersion(version!);

async function staleKeysOf(pangu: PanguClient, request: StepToPlan, { key }: FixedInputs): Promise<StaleKeys> {
  const files = request.done.stale!.rows > 0 ? await filesOfStep(pangu, request, 'stale') : [];
  return { key: key.map(({ name }) => name), keySql: keySql(key, 'earlier'), files: files.filter(({ size }) => size > 0).map(pathAndSize) };
}

export async function planMark(services: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<TaskPlan> {
  const [{ pangu }, { runId, task }] = [services, request];
  const files = filesToCarry(fixed.earlier!.table);
  const writer = { ...bareStage(task, 'mark', 'stale'), resources: helperResources(task) };
  const capacity = await findCapacity(services, writer.resources);
  const { columns } = await readKeyedTable(services, task.name, files);
  const directory = `${taskDirectory(runId, writer.name)}/vectors`;
  const plan = planKeptVectors(
    { files: files.map((file) => ({ ...pathAndSize(file), rows: rowsOf(file) })), columns },
    await staleKeysOf(pangu, request, fixed),
    mergeInstances(
      sum(files, ({ size }) => size),
      capacity,
    ),
    directory,
  );
  const loaded = { table: task.name, directory };
  const { task: stage, planned } = await planWriter(pangu, { runId, loaded, writer: encodeTask(writer) }, plan, capacity);
  return { tasks: { [writer.name]: planned }, stages: { [task.name]: [{ ...stage, needs: writer.needs! }] } };
}

/** Decides which files are carried. It plans a stage only if there are others. */
export async function planRest(services: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<TaskPlan> {
  const [{ pangu }, { task, planned }, { table }] = [services, request, fixed.earlier!];
  const lists = (await filesOfStep(pangu, request, 'mark')).map(({ path }) => path);
  const { marked = {}, remove = [] } = await readWrittenFiles(pangu, lists);
  const [candidates, hasStaleRows] = [filesToCarry(table), new Set(remove)];
  const paths = new Map(candidates.flatMap(({ path }) => (hasStaleRows.has(path) ? [] : [[path, path] as const])));
  await inParallel(Object.entries(marked), LOCATE_CONCURRENCY, async ([replaced, vector]) => {
    const path = keptVectorPath(vectorAt(replaced)?.dataFile ?? replaced, posix.basename(vector.path), vector.size);
    paths.set(replaced, path);
    // The listing shows whether it has arrived. If a quota or an eviction has prevented that, the file is not carried.
    await pangu.rename(vector.path, path).catch((error) => (error instanceof PanguError ? undefined : Promise.reject(error)));
  });

  const listed = new Map<string, ListedFile>();
  const inUse = new Set([...paths.keys(), ...paths.values()]);
  for (const directory of new Set(candidates.map(directoryOf))) {
    const files = withVectorsAsFiles(await entriesOf(pangu, directory));
    for (const file of files) listed.set(file.path, file);
    const unused = files.filter(
      ({ path, createdAtMs }) => vectorAt(path) && !inUse.has(path) && createdAtMs < Date.now() - REPLACED_VECTOR_MS,
    );
    await inParallel(unused, LOCATE_CONCURRENCY, ({ path }) => pangu.rm(path, { force: true, skipTrash: true }));
  }
  const carriedAs = ({ path }: ListedFile): ListedFile | undefined => listed.get(paths.get(path)!);
  const carried = candidates.flatMap((file) => carriedAs(file) ?? []);
  const others = table.filter((file) => file.size > 0 && !carriedAs(file));
  const plan = others.length > 0 ? await planJoin(services, request, fixed, 'rest', others) : { tasks: {} };
  return { ...plan, tasks: { ...plan.tasks, [task.name]: { ...planned, byKey: await storeFixed(pangu, request, { ...fixed, carried }) } } };
}

/** The task's table is the carried files and those of `new` and `rest`. Each counts as a reused instance, so no attempt runs. */
export async function planAssembly(services: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<TaskPlan> {
  const [{ pangu }, { runId, task }, carried] = [services, request, fixed.carried!];
  const directory = outputDirectory(runId, task.name, 0);
  const added = await moveFiles(pangu, runId, request.done.new, directory);
  const rest = await moveFiles(pangu, runId, request.done.rest, directory, request.done.new?.winners.instances);
  const files = [...carried, ...added, ...rest];
  const counts = { instances: files.length, bytesOut: sum(files, ({ size }) => size), recordsOut: sum(files, rowsOf) };

  // With other columns, a load would convert the earlier rows in another way.
  const { table, content: since } = fixed.earlier!;
  const columnsOf = async (each: readonly ListedFile[]): Promise<object[]> =>
    (await readKeyedTable(services, task.name, each)).columns.map(({ hasOnlyNulls, hasOnlyZeros, ...column }) => column);
  const [before, after] = await Promise.all([table, files].map(columnsOf));
  const changes: TableChanges | undefined =
    since !== undefined && isDeepStrictEqual(before, after)
      ? { since, stale: await staleKeysOf(pangu, request, fixed), added: added.map(pathAndSize) }
      : undefined;
  const reuse = await storeReuse(
    pangu,
    runId,
    task.name,
    { directories: [...new Set(carried.map(directoryOf))], outputs: [{ versions: files.map(({ version }) => version!) }] },
    {
      madeBy: { workflowId: activityInfo().workflowExecution!.workflowId, runId },
      counts,
      toRun: [],
      assembled: { changes: changes && (await writeUniqueFile(pangu, `${stepsDirectory(request)}/changes`, JSON.stringify(changes))) },
    },
  );
  return {
    tasks: { [task.name]: { ...NO_INPUT, instances: files.length, skipping: { reuse } } },
    stages: { [task.name]: [encodeTask(bareStage(task, 'join', lastStep(request)))] },
  };
}
