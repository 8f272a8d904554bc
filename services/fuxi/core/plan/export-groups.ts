/** The exports of a job that share a connection to a database are one transaction, so the task of the first writes them all. */
import { type ExportProgram, exportPortOf, exportTargetOf } from '../../connections-contract.ts';
import { isExport, type Job, type Task } from '../document/job.ts';
import { ancestorsOf, tableSourcesOf } from '../document/task-graph.ts';

export type ExportTask = Task & { program: ExportProgram };

export const exportedTaskOf = (task: ExportTask): string => tableSourcesOf(task)[0]!;
export const isToDatabase = ({ program }: ExportTask): boolean => exportTargetOf(program).kind === 'database';

/** The exports in a group have the order of their tasks. So have the groups, unless they need each other. An export to a bucket is alone. */
export function exportGroupsOf({ tasks, order }: Job): ExportTask[][] {
  const exports = Object.values(tasks).filter((task): task is ExportTask => isExport(task.program));
  const byTransaction = new Map<string, ExportTask[]>();
  for (const task of exports.sort((a, b) => order.indexOf(exportedTaskOf(a)) - order.indexOf(exportedTaskOf(b)))) {
    const name = isToDatabase(task) ? task.program.connection : task.name;
    byTransaction.set(name, [...(byTransaction.get(name) ?? []), task]);
  }
  const [waiting, groups]: [ExportTask[][], ExportTask[][]] = [[...byTransaction.values()], []];
  const isReady = (group: ExportTask[]): boolean => {
    const ancestors = new Set(group.flatMap(({ name }) => [...ancestorsOf(tasks, name)]));
    return waiting.every((other) => other === group || !other.some((task) => ancestors.has(exportedTaskOf(task))));
  };
  while (waiting.length > 0) groups.push(...waiting.splice(Math.max(0, waiting.findIndex(isReady)), 1));
  return groups;
}

/** The task that writes a whole group. It has the settings of the first export, with the labels, memory and time for all. */
export function groupTaskOf(group: readonly ExportTask[], targets: NonNullable<ExportProgram['targets']>): ExportTask {
  const { timeoutMs: _, ...first } = group[0]!;
  const timeoutMs = group.reduce((sum, task) => sum + (task.timeoutMs ?? Number.POSITIVE_INFINITY), 0);
  return {
    ...first,
    program: { ...first.program, targets },
    inputs: Object.fromEntries(group.map((task, i) => [exportPortOf(i), task.inputs.input!])),
    labels: Object.assign({}, ...group.map(({ labels }) => labels)),
    resources: { ...first.resources, memoryMiB: Math.max(...group.map(({ resources }) => resources.memoryMiB)) },
    ...(Number.isFinite(timeoutMs) && { timeoutMs }),
  };
}

export const dryRunOf = ({ when: _, ...task }: ExportTask): ExportTask => ({
  ...task,
  name: `${task.name}-check`,
  program: { ...task.program, isDryRun: true },
});
