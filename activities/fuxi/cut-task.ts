import { newId } from '../../services/base/ids.ts';
import { readSplits } from '../../services/datasets/client.ts';
import type { InputFormat, Splits } from '../../services/datasets/contract.ts';
import { taskDirectory } from '../../services/fuxi/contract.ts';
import { TASKS_MAX } from '../../services/fuxi/core/build-job.ts';
import type { Task } from '../../services/fuxi/core/job.ts';
import type { PlannedTask } from '../../services/fuxi/core/planned-job.ts';
import { tasksOfStages, withTaskNames } from '../../services/fuxi/core/task-stages.ts';
import type { TaskQuery } from '../../services/fuxi/sql-contract.ts';
import { PART_BYTES } from '../../services/odps/core/query-size.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { FuxiServices } from './services.ts';

const LINES_TABLE = { columns: [{ name: 'line', type: 'VARCHAR' }] };

/**
 * Part of planning a job: asks ODPS to split an SQL task into one task per stage of its query, if one instance would get a large input. A table's
 * `reading` has its columns and file layouts, and `leftOut` has notes about hidden files that were skipped.
 * @param planned the plan of the task as a single instance. @returns no `stages` if the task is not split
 */
export async function cutTask(
  services: Pick<FuxiServices, 'pangu' | 'cutTask'>,
  runId: string,
  task: Task,
  planned: PlannedTask,
): Promise<{ stages?: Task[]; notes: string[] }> {
  const { program, input, output } = task;
  const isSingleInstance = task.instances === 'auto' && planned.instances === 1 && output.kind === 'files' && !task.gang;
  if (!('sql' in program) || input.kind !== 'files' || !isSingleInstance) return { notes: [] };
  const partBytes = Math.min(...input.sources.map(({ splitBytes = PART_BYTES }) => splitBytes));
  if (planned.inputBytes <= partBytes) return { notes: [] };
  const inputs = Object.entries({ input: { format: input.format, splits: planned.splits! }, ...planned.sideInputs });
  const tables = await Promise.all(inputs.map(([name, each]) => tableOf(services, name, each)));
  if (tables.some(({ reading }) => reading.columns.length === 0)) return { notes: [] };
  const { plan, notes } = await withHeartbeats(() => services.cutTask({ sql: program.sql, tables, partBytes }));
  if (!plan) return { notes };
  if (plan.stages.length > TASKS_MAX) return { notes: [`one instance runs the whole query, because it has ${plan.stages.length} stages`] };
  const named = withTaskNames(task.name, plan);
  // The name is unique, because a timed-out activity attempt may still be writing while its retry runs.
  const path = `${taskDirectory(runId, task.name)}/stages-${newId()}.json`;
  await services.pangu.writeFile(path, JSON.stringify(named), { parents: true });
  const leftOutNotes = tables.flatMap(({ leftOut }) => leftOut);
  return { stages: tasksOfStages(named, path, task), notes: [`its query runs in ${plan.stages.length} stages`, ...notes, ...leftOutNotes] };
}

async function tableOf(
  { pangu }: Pick<FuxiServices, 'pangu'>,
  name: string,
  { format, splits }: { format: InputFormat; splits: Splits },
): Promise<TaskQuery['tables'][number] & { leftOut: readonly string[] }> {
  const { files, versions, instances, table = LINES_TABLE, leftOut = [] } = await readSplits(pangu, splits);
  const sizes = files.map(() => 0);
  for (const [file, start, length] of instances.flat()) sizes[file] = Math.max(sizes[file]!, start + length);
  return {
    name,
    format: format.kind as TaskQuery['tables'][number]['format'],
    files: files.map((path, i) => ({ path, size: sizes[i]!, version: versions?.[i] ?? '' })),
    reading: table,
    leftOut,
  };
}
