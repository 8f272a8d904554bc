import { readSplits } from '../../../services/datasets/client.ts';
import type { InputFormat, Splits } from '../../../services/datasets/contract.ts';
import { outputsOf, taskDirectory } from '../../../services/fuxi/contract.ts';
import { hasInput } from '../../../services/fuxi/core/document/inputs.ts';
import type { OneDestination, Task } from '../../../services/fuxi/core/document/job.ts';
import { allowsParts } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { tasksOfStages, withTaskNames } from '../../../services/fuxi/core/plan/task-stages.ts';
import { hasShuffle, skipsByInstance } from '../../../services/fuxi/core/reuse/skipping.ts';
import type { TaskQuery, TaskStages } from '../../../services/fuxi/sql-contract.ts';
import { PART_BYTES } from '../../../services/odps/core/query-size.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import type { FuxiServices } from '../services.ts';
import { findCapacity, hasGroupLimits } from './find-capacity.ts';
import type { TaskToPlan } from './plan-task.ts';
import { writeUniqueFile } from './store-plan.ts';

/** From this size on, a query is planned: for its instances, and to fetch only the row groups and columns that it needs of Parquet tables. */
const PLANNED_BYTES_MIN = 16 << 20;

const STAGES_MAX = 100;

const LINES_TABLE = { columns: [{ name: 'line', type: 'VARCHAR' }] };

interface CutResult extends Omit<TaskStages, 'plan'> {
  /** Absent if the task is not split. */
  stages?: Task[];
}

/**
 * Part of planning a job: asks ODPS to split an SQL task with a large input into one task per stage of its query.
 * @param planned the plan of the task without stages. It has several instances if the query works row by row, on several files.
 */
export async function cutTask(
  services: Pick<FuxiServices, 'pangu' | 'cutTask' | 'fuxiMaster'>,
  { runId, task }: TaskToPlan,
  planned: PlannedTask,
): Promise<CutResult> {
  const [{ program, resources, isUnsized }, { input }] = [task, task.inputs];
  if (program.kind !== 'sql' || !mayBeCut(task, planned)) return { notes: [] };
  const given = (input?.kind === 'files' ? input.sources : []).flatMap(({ splitBytes }) => splitBytes ?? []);
  const partBytes = given.length > 0 ? Math.min(...given) : PART_BYTES;
  const bytesMin = given.length > 0 ? partBytes : PLANNED_BYTES_MIN;
  if (!hasInput(task, 'table') && planned.inputBytes <= bytesMin) return { notes: [] };
  const format = input?.kind === 'files' ? input.format : planned.table?.format;
  const inputs = Object.entries({ ...(format ? { input: { format, splits: planned.splits! } } : {}), ...planned.sideInputs });
  const tables = await Promise.all(inputs.map(([name, each]) => tableOf(services, name, each)));
  const bytesOf = (some: typeof tables): number => some.flatMap(({ files }) => files).reduce((sum, { size }) => sum + size, 0);
  const prunes = hasInput(task, 'table') && bytesOf(tables.filter((table) => table.format === 'parquet')) > PLANNED_BYTES_MIN;
  if ((bytesOf(tables) <= bytesMin && !prunes) || tables.some(({ reading }) => reading.columns.length === 0 && !reading.isEmpty))
    return { notes: [] };

  const found = given.length > 0 ? undefined : await findCapacity(services, { ...resources, cpu: Math.min(1, resources.cpu) });
  const capacity = found && {
    ...found,
    slots: Math.min(found.slots, task.atOnce ?? found.slots),
    largest: { ...found.largest, memoryMiB: Math.min(found.largest.memoryMiB, task.memoryMiBMax ?? found.largest.memoryMiB) },
    ...(isUnsized
      ? { mayGetLess: task.labels !== undefined || (await hasGroupLimits(services)) }
      : { largest: resources, sharedCores: undefined }),
  };
  if (planned.instances > 1 && planned.instances >= (capacity?.slots ?? 0)) return { notes: [] };
  const query: TaskQuery = {
    ...program,
    tables,
    partBytes,
    capacity,
    allowsParts: allowsParts(task),
    ...(prunes && { wantsRowGroupPruning: true }),
  };
  const { plan, notes, size } = await withHeartbeats(() => services.cutTask(query));
  if (planned.instances > 1 && plan?.stages[0]?.instances !== 'all') return { notes: [] };
  const sized = isUnsized && size && { size };
  if (!plan) return { notes, ...sized };
  if (plan.stages.length > STAGES_MAX) return { notes: [`one instance runs the whole query, because it has ${plan.stages.length} stages`] };
  const named = withTaskNames(task.name, plan);
  const path = await writeUniqueFile(services.pangu, `${taskDirectory(runId, task.name)}/stages`, JSON.stringify(named));
  return {
    stages: tasksOfStages(named, path, task),
    notes: [...(plan.stages.length > 1 ? [`its query runs in ${plan.stages.length} stages`] : []), ...notes],
    ...sized,
  };
}

function mayBeCut(task: Task, { instances }: PlannedTask): boolean {
  const outputs = outputsOf<OneDestination>(task.output);
  const isFixed = task.instances !== 'auto' || task.gang || task.forEach || task.mayFail;
  return !isFixed && outputs.length > 0 && !hasShuffle(task) && (instances === 1 || (allowsParts(task) && !skipsByInstance(task)));
}

async function tableOf(
  { pangu }: Pick<FuxiServices, 'pangu'>,
  name: string,
  { format, splits }: { format: InputFormat; splits: Splits },
): Promise<TaskQuery['tables'][number]> {
  const { files, versions, instances, table = LINES_TABLE } = await readSplits(pangu, splits);
  const sizes = files.map(() => 0);
  for (const [file, start, length] of instances.flat()) sizes[file] = Math.max(sizes[file]!, start + length);
  return {
    name,
    format: format.kind as TaskQuery['tables'][number]['format'],
    files: files.map((path, i) => ({ path, size: sizes[i]!, version: versions?.[i] ?? '' })),
    reading: table,
  };
}
