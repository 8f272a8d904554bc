/** Finds the rows that a private database begins with. They are read as the tables of a query, so views, trials and earlier tasks count as usual. */

import type { SideInputs } from '../../../services/fuxi/contract.ts';
import { helperQueryOf } from '../../../services/fuxi/core/document/helper-task.ts';
import { asInputs, sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { inputFilesOf } from '../../../services/fuxi/core/node/attempt-inputs.ts';
import { type GivenDatabase, portOf } from '../../../services/fuxi/duckdb-contract.ts';
import type { SqlProgram } from '../../../services/fuxi/query-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { functionsOf, inputNamesOf } from '../admit/check-submitter.ts';
import { refuse } from '../failures.ts';
import { findTaskInputs } from '../inputs/find-task-inputs.ts';
import { tryResolveTask, withViews } from '../inputs/resolve-task.ts';
import { wholeSideInput } from '../plan/plan-tables.ts';
import { openTables, type TaskToPlan } from '../plan/plan-task.ts';
import type { ObservedInputs } from '../record/observe-inputs.ts';
import type { FuxiServices } from '../services.ts';
import type { TaskRights } from './task-rights.ts';

/** A query that reads these tables and views. */
export const readerOf = (task: Task, names: readonly string[]): Task => ({
  ...helperQueryOf(task, task.name, 'select 1'),
  inputs: asInputs(Object.fromEntries(names.map((sqlTable) => [portOf(sqlTable), sqlSource({ sqlTable })]))),
  ...(task.pendingLoads && { pendingLoads: task.pendingLoads }),
  ...(task.mirrors && { mirrors: task.mirrors }),
});

export interface FetchedTables extends Pick<GivenDatabase, 'sideInputs' | 'views' | 'reads'> {
  observed: ObservedInputs;
}

/** Failures: InvalidJob, PermissionDenied. */
export async function fetchTables(
  services: FuxiServices,
  request: Pick<TaskToPlan, 'runId' | 'task' | 'earlier'>,
  rights: TaskRights,
): Promise<FetchedTables> {
  const found = await findTaskInputs(services, request.task);
  const reader = withViews(found);
  rights.check(reader);
  await services.runLog?.addReads(request.runId, inputNamesOf(reader));
  const [called] = functionsOf(found.task);
  if (called !== undefined)
    throw refuse(
      'InvalidJob',
      `task ${found.task.name} reads a view that calls the function ${called}; let a SQL task store its rows first`,
    );
  const { task, tables } = await openTables(services, request, found);
  const sideInputs: SideInputs = {};
  const reads: string[] = [];
  for (const [port, { files, format, reading }] of Object.entries(tables)) {
    const input = wholeSideInput(files, reading, { kind: format });
    sideInputs[port] = input;
    reads.push(...inputFilesOf(input.splits, 0));
  }
  return { sideInputs, views: (task.program as SqlProgram).views ?? [], reads, observed: found.observed };
}

/** For lineage: a view, and the tables and views that it reads, directly or through others. */
export async function namesBehind(services: FuxiServices, task: Task, view: string): Promise<string[]> {
  const resolved = await tryResolveTask(services, readerOf(task, [view]));
  return inputNamesOf(withViews(resolved)).map(jobTableName);
}

/** Those of these tables and views that exist, as published or in a trial that the job reads. */
export async function existingAmong({ sqlTables }: FuxiServices, names: readonly string[]): Promise<string[]> {
  const tables = Object.fromEntries(names.map((sqlTable) => [portOf(sqlTable), { sqlTable }]));
  const resolved = await sqlTables.resolve({ sql: '', tables, withoutFiles: true });
  return names.filter((name) => {
    const table = resolved.tables[portOf(name)];
    const isView = table === undefined;
    return isView || table.rows !== undefined;
  });
}
