import { readSplits } from '../../../services/datasets/client.ts';
import type { InputFormat, Splits } from '../../../services/datasets/contract.ts';
import { outputsOf, taskDirectory } from '../../../services/fuxi/contract.ts';
import { TASKS_MAX } from '../../../services/fuxi/core/document/build-job.ts';
import type { FileSource, OneDestination, Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { tasksOfStages, withTaskNames } from '../../../services/fuxi/core/plan/task-stages.ts';
import type { TaskQuery } from '../../../services/fuxi/sql-contract.ts';
import { PART_BYTES } from '../../../services/odps/core/query-size.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import type { FuxiServices } from '../services.ts';
import { writeUniqueFile } from './store-plan.ts';

/** From this size on, a query fetches only the row groups and columns that it needs of its Parquet tables, even if one instance runs it. */
const PRUNED_BYTES_MIN = 16 << 20;

const LINES_TABLE = { columns: [{ name: 'line', type: 'VARCHAR' }] };

/**
 * Part of planning a job: asks ODPS to split an SQL task into one task per stage of its query, if one instance would get a large input. A table's
 * `reading` has its columns and file layouts.
 * @param planned the plan of the task as a single instance. @returns no `stages` if the task is not split
 */
export async function cutTask(
  services: Pick<FuxiServices, 'pangu' | 'cutTask'>,
  runId: string,
  task: Task,
  planned: PlannedTask,
): Promise<{ stages?: Task[]; notes: string[] }> {
  const { program, input } = task;
  const outputs = outputsOf<OneDestination>(task.output);
  const hasOneResult = outputs.length > 0 && outputs.every(({ kind }) => kind !== 'shuffle');
  const isSingleInstance = task.instances === 'auto' && planned.instances === 1 && !task.gang && !task.forEach && !task.mayFail;
  if (!('sql' in program) || input.kind === 'shuffle' || !hasOneResult || !isSingleInstance) return { notes: [] };
  const partBytes = Math.min(
    ...(input.kind === 'files' ? input.sources : [{}]).map(({ splitBytes = PART_BYTES }: Partial<FileSource>) => splitBytes),
  );
  if (!task.tables && planned.inputBytes <= partBytes) return { notes: [] };
  const format = input.kind === 'files' ? input.format : planned.table?.format;
  const inputs = Object.entries({ ...(format ? { input: { format, splits: planned.splits! } } : {}), ...planned.sideInputs });
  const tables = await Promise.all(inputs.map(([name, each]) => tableOf(services, name, each)));
  const bytesOf = (some: typeof tables): number => some.flatMap(({ files }) => files).reduce((sum, { size }) => sum + size, 0);
  const wantsRowGroupPruning =
    task.tables !== undefined && bytesOf(tables.filter((table) => table.format === 'parquet')) > PRUNED_BYTES_MIN;
  if (
    (bytesOf(tables) <= partBytes && !wantsRowGroupPruning) ||
    tables.some(({ reading }) => reading.columns.length === 0 && !reading.isEmpty)
  )
    return { notes: [] };
  const { plan, notes } = await withHeartbeats(() =>
    services.cutTask({ ...program, tables, partBytes, ...(wantsRowGroupPruning ? { wantsRowGroupPruning } : {}) }),
  );
  if (!plan) return { notes };
  if (plan.stages.length > TASKS_MAX) return { notes: [`one instance runs the whole query, because it has ${plan.stages.length} stages`] };
  const named = withTaskNames(task.name, plan);
  const path = await writeUniqueFile(services.pangu, `${taskDirectory(runId, task.name)}/stages`, JSON.stringify(named));
  return {
    stages: tasksOfStages(named, path, task),
    notes: [...(plan.stages.length > 1 ? [`its query runs in ${plan.stages.length} stages`] : []), ...notes],
  };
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
