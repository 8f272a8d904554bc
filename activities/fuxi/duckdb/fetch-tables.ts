/** Finds the rows that a private database begins with. They are read as the tables of a query, so views, trials and earlier tasks count as usual. */

import { posix } from 'node:path';
import type { SideInputs } from '../../../services/fuxi/contract.ts';
import { helperQueryOf } from '../../../services/fuxi/core/document/helper-task.ts';
import { asInputs, sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { inputFilesOf } from '../../../services/fuxi/core/node/attempt-inputs.ts';
import { type GivenDatabase, portOf } from '../../../services/fuxi/duckdb-contract.ts';
import type { SqlProgram } from '../../../services/fuxi/query-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import type { Relation } from '../../../services/odps/relations-contract.ts';
import { functionsOf, inputNamesOf } from '../admit/check-submitter.ts';
import { refuse } from '../failures.ts';
import { findTaskInputs } from '../inputs/find-task-inputs.ts';
import { tryResolveTask, withViews } from '../inputs/resolve-task.ts';
import { wholeSplits } from '../plan/plan-tables.ts';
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
  const resolved = withViews(await tryResolveTask(services, request.task));
  await services.runLog?.addReads(request.runId, inputNamesOf(resolved));
  const found = await findTaskInputs(services, request.task);
  rights.check([withViews(found)]);
  const [called] = functionsOf(found.task);
  if (called !== undefined)
    throw refuse(
      'InvalidJob',
      `task ${found.task.name} reads a view that calls the function ${called}; let a SQL task store its rows first`,
    );
  const { task, tables } = await openTables(services, request, found);
  const sideInputs: SideInputs = {};
  for (const [port, { files, format, reading }] of Object.entries(tables))
    sideInputs[port] = { kind: 'files', format: { kind: format }, splits: wholeSplits(files, reading, { kind: format }) };
  const reads = Object.values(sideInputs).flatMap(({ splits }) => (typeof splits === 'string' ? [] : inputFilesOf(splits, 0)));
  return { sideInputs, views: (task.program as SqlProgram).views ?? [], reads, observed: found.observed };
}

/** The directories of the published files, which an attempt compares its tables with. */
export const directoriesOf = (relations: readonly Relation[]): string[] => [
  ...new Set(relations.flatMap(({ files = [] }) => files.slice(0, 1).map(({ path }) => posix.dirname(path)))),
];

/** For lineage: the tables and views that a view reads, directly or through others. */
export async function namesBehind(services: FuxiServices, task: Task, view: string): Promise<string[]> {
  return inputNamesOf(withViews(await tryResolveTask(services, readerOf(task, [view])))).map(jobTableName);
}

/** Those of these tables that only the trials have which the job reads. */
export async function triedTables({ sqlTables }: FuxiServices, names: readonly string[]): Promise<string[]> {
  const tables = Object.fromEntries(names.map((sqlTable) => [portOf(sqlTable), { sqlTable }]));
  const resolved = await sqlTables.resolve({ sql: '', tables, withoutFiles: true });
  return names.filter((name) => !(portOf(name) in resolved.tables) || resolved.tables[portOf(name)]!.rows !== undefined);
}
