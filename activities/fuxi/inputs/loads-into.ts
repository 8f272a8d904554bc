/** Finds the loads of a job that go into a table which one of its tasks reads. */

import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, SqlTableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { pendingLoadsIn } from '../../../services/fuxi/core/document/merge-fields.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';

type Load = NonNullable<Task['pendingLoads']>[number];

export const loadsInto = ({ sqlTable, at }: SqlTableSource, loads: readonly Load[] = []): Load[] =>
  at ? [] : loads.filter(({ table }) => jobTableName(table) === jobTableName(sqlTable));

/** @param task resolved. Only checks have pending loads. */
export function pendingLoadsOf(job: Job, task: Task): Load[] {
  if (task.checksOf === undefined || sqlTablesOf(task).length === 0) return [];
  const loads = pendingLoadsIn(job);
  return [...new Set(sqlTablesOf(task).flatMap(([, source]) => loadsInto(source, loads)))];
}
