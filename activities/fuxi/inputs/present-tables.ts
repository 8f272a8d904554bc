import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';

/** The names of the SQL tables whose present versions a task reads. */
export const presentTablesOf = (task: Task): string[] =>
  sqlTablesOf(task).flatMap(([, { sqlTable, at }]) => (at ? [] : jobTableName(sqlTable)));
