/** Checks see a table that their job loads as it will be: with the new rows in place of those that they replace. */

import type { Problem } from '../../../services/base/problems.ts';
import type { SqlView } from '../../../services/datasets/contract.ts';
import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, SqlTableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { pendingLoadsIn } from '../../../services/fuxi/core/document/merge-fields.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { SqlProgram } from '../../../services/fuxi/query-contract.ts';
import type { PendingLoad } from '../../../services/fuxi/tables-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { asReadFailure } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
import type { FoundTable } from './find-tables.ts';

type Load = NonNullable<Task['pendingLoads']>[number];

export const loadsInto = ({ sqlTable, at }: SqlTableSource, loads: readonly Load[] = []): Load[] =>
  at ? [] : loads.filter(({ table }) => jobTableName(table) === jobTableName(sqlTable));

/** @param task resolved. Only checks have pending loads. */
export function pendingLoadsOf(job: Job, task: Task): Load[] {
  if (task.checksOf === undefined || sqlTablesOf(task).length === 0) return [];
  const loads = pendingLoadsIn(job);
  return [...new Set(sqlTablesOf(task).flatMap(([, source]) => loadsInto(source, loads)))];
}

/** Replaces each such table by a view over its present rows and the tables of the tasks that load it. Failures: InvalidJob. */
export async function withPendingLoads(
  { sqlTables }: FuxiServices,
  task: Task,
  opened: Record<string, FoundTable>,
  tableOf: (task: string) => Promise<FoundTable>,
): Promise<{ task: Task; tables: Record<string, FoundTable> }> {
  const tables = { ...opened };
  const views: SqlView[] = [];
  for (const [name, source] of sqlTablesOf(task)) {
    const loads: PendingLoad[] = [];
    for (const { task: loader, ...destination } of loadsInto(source, task.pendingLoads)) {
      const { reading, files, program } = (tables[`task/${loader}`] ??= await tableOf(loader));
      loads.push({ ...destination, ...reading, files, program, name: `task/${loader}` });
    }
    if (loads.length === 0) continue;
    const stored = tables[name]!.files.length > 0 ? `stored/${name}` : undefined;
    const query = await sqlTables.queryAfter(loads, stored).catch((error) => Promise.reject(asReadFailure(error, `task ${task.name}: `)));
    if (query === undefined) continue;
    if (stored) tables[stored] = tables[name]!;
    delete tables[name];
    views.push({ name, query });
  }
  const program = task.program as SqlProgram;
  return {
    tables,
    task: views.length === 0 ? task : { ...task, program: { kind: 'sql', ...program, views: [...views, ...(program.views ?? [])] } },
  };
}

/** Another run for the date would see the rows that it is about to replace, so `where id not in (from t)` would lose them. */
export const selfAppendProblems = ({ tasks }: Job): Problem[] =>
  Object.values(tasks).flatMap(({ name, load }) => {
    const readsOwn =
      load?.batch &&
      upstreamOf(tasks, name)
        .flatMap(sqlTablesOf)
        .some(([, source]) => loadsInto(source, [{ task: name, ...load }]).length > 0);
    const message = `can't be made from the table ${load?.table} itself, because another run for the date would read the rows that it replaces; use a "key" or a "partition" instead`;
    return readsOwn ? { path: `tasks.${name}.output.append`, message } : [];
  });
