/**
 * Part of planning a job: follows the columns of its tables from task to task, as far as they are known, so that a wrong column or a missing table
 * fails the job before anything runs. The columns that a function or a command gives are known only when it has run.
 */

import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { Problem } from '../../../services/base/problems.ts';
import { refusedColumn } from '../../../services/fuxi/core/columns/column-support.ts';
import { levelsOf } from '../../../services/fuxi/core/document/dag.ts';
import { isFromTask, valueNamesProblem } from '../../../services/fuxi/core/document/for-each.ts';
import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import { type Job, tablePositionOf } from '../../../services/fuxi/core/document/job.ts';
import { queryPathOf } from '../../../services/fuxi/core/document/link-tables.ts';
import { predecessorsOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { findKeyColumns } from '../../../services/fuxi/core/plan/key-stages.ts';
import { bindQuery, lookUpInputs, type MaybeColumns } from '../follow-columns.ts';
import { findTableFiles, readTableFiles } from '../inputs/find-tables.ts';
import { type ResolvedTask, resolveTask, tryResolveTask } from '../inputs/resolve-task.ts';
import type { FuxiServices } from '../services.ts';
import { TASKS_AT_ONCE } from '../services.ts';

/** @param names the tasks that are still to run, in topological order. Failures: those of reading a table. */
export async function columnProblems(services: FuxiServices, job: Job, names: readonly string[]): Promise<Problem[]> {
  const problems = new Map(names.map((name): [string, Problem[]] => [name, []]));
  const known = new Map<string, MaybeColumns>();
  const mayFindNewInput = tasksWithNewInput(job);
  const check = async (name: string): Promise<void> => {
    const report = (path: string, message: string | undefined): void =>
      void (message === undefined || problems.get(name)!.push({ path, message }));
    const linked = job.tasks[name]!;
    const isSettled = !mayFindNewInput.has(name) && !linked.pendingLoads;
    const resolved = await (isSettled ? resolveTask : tryResolveTask)(services, linked);
    const { task } = resolved;
    const { program, forEach, load } = task;
    const inputs = await inputColumns(services, resolved, known, { isSettled });
    if (inputs.input) report(`tasks.${name}.input`, refusedColumn(inputs.input, program));
    if (isFromTask(forEach))
      report(`tasks.${name}.forEach`, valueNamesProblem((known.get(forEach.task) ?? []).map((column) => column.name)));

    const mayBind = isSettled || sqlTablesOf(linked).length === 0;
    const { columns, problem } = mayBind ? await bindQuery(services, task, inputs) : {};
    report(queryPathOf(task), problem);
    if (columns && tablePositionOf(task) >= 0) report(queryPathOf(task), refusedColumn(columns, 'table'));
    const key = columns && task.queryKey && findKeyColumns(task.queryKey, columns, 'result');
    if (typeof key === 'string') report(`tasks.${name}.cache.by`, key);
    known.set(name, columns);
    if (load && !mayFindNewInput.has(name)) report(`tasks.${name}.output`, await services.sqlTables.loadProblem(load, columns));
  };
  for (const level of levelsOf(names, (name) => predecessorsOf(job.tasks[name]!))) await mapInParallel(level, TASKS_AT_ONCE, check);
  return [...problems.values()].flat();
}

function inputColumns(
  services: FuxiServices,
  resolved: ResolvedTask,
  known: ReadonlyMap<string, MaybeColumns>,
  { isSettled }: { isSettled: boolean },
): Promise<Record<string, MaybeColumns>> {
  return lookUpInputs<MaybeColumns>(resolved.task, {
    wrap: (columns) => columns,
    ofTask: (name) => known.get(name),
    async ofStored(port) {
      if (!isSettled) return undefined;
      const { reading } = await readTableFiles(services, resolved.task, port, await findTableFiles(services, resolved, port));
      return reading.isEmpty ? undefined : reading.columns;
    },
  });
}

/** The tasks whose files and SQL tables the job itself may create or change first: by publishing, by a mirror, or by a task that is named in `needs`. */
function tasksWithNewInput({ tasks, order }: Job): Set<string> {
  const found = new Set<string>();
  for (const task of order.map((name) => tasks[name]!))
    if (task.when || task.needs || task.mirrors || predecessorsOf(task).some((earlier) => found.has(earlier))) found.add(task.name);
  return found;
}
