import type { SqlView } from '../../../services/datasets/contract.ts';
import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { SqlProgram } from '../../../services/fuxi/query-contract.ts';
import type { PendingLoad } from '../../../services/fuxi/tables-contract.ts';
import { asReadFailure } from '../failures.ts';
import type { FoundTable } from '../inputs/find-tables.ts';
import type { TaskInputs } from '../inputs/find-task-inputs.ts';
import { loadsInto } from '../inputs/loads-into.ts';
import type { FuxiServices } from '../services.ts';

/** Replaces each table that the task's job loads by a view of the table as it will be. Failures: InvalidJob. */
export async function withPreviews(
  { sqlTables }: FuxiServices,
  { task, tables: found }: TaskInputs,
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
    const stored = { name: `stored/${name}`, files: found[name]!.selected?.files ?? [] };
    const preview = await sqlTables.preview(loads, stored).catch((error) => Promise.reject(asReadFailure(error, `task ${task.name}: `)));
    if (!preview) continue;
    const kept = new Set(preview.keptPaths);
    const table = tables[name]!;
    if (kept.size > 0) tables[stored.name] = { ...table, files: table.files.filter(({ path }) => kept.has(path)) };
    delete tables[name];
    views.push({ name, query: preview.query });
  }
  if (views.length === 0) return { tables, task };
  const program = task.program as SqlProgram;
  return { tables, task: { ...task, program: { kind: 'sql', ...program, views: [...views, ...(program.views ?? [])] } } };
}
