/** Tells `job plan` which inputs of a query with `cache.by` are keyed. It changes nothing. */

import type { TableColumn } from '../../../services/datasets/contract.ts';
import { tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, TableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { whyKeepsOrder } from '../../../services/fuxi/differences-contract.ts';
import { describeQueryWay, MAY_BE_VOLATILE } from '../../../services/fuxi/keyed-query-contract.ts';
import { describableQuery } from '../admit/check-columns.ts';
import { ignoreRefusal } from '../failures.ts';
import { findTableFiles, readTableFiles } from '../inputs/find-tables.ts';
import { isRepeatableQuery, type ResolvedTask, tryResolveTask } from '../inputs/resolve-task.ts';
import type { FuxiServices } from '../services.ts';
import { checkQuery, describeOtherInputs } from './check-query.ts';

type ColumnsByTable = Record<string, readonly TableColumn[]>;

export const UNKNOWN_INPUTS = 'only a run shows in which inputs a change runs the whole query';

/** `problem`: a run would fail. `limit`: what runs the whole query. It has neither if all inputs are keyed. */
export interface KeyVerdict {
  problem?: string;
  limit?: string | undefined;
}

export async function forecastQuery(services: FuxiServices, job: Job, task: Task): Promise<KeyVerdict> {
  const resolved = await tryResolveTask(services, task);
  const columns = await inputColumns(services, job, resolved, new Map());
  return columns ? judgeKey(services, job, resolved.task, columns) : { limit: UNKNOWN_INPUTS };
}

/** @param task resolved */
export async function judgeKey(services: FuxiServices, job: Job, task: Task, columns: ColumnsByTable): Promise<KeyVerdict> {
  const always = (because: string): KeyVerdict => ({ limit: describeQueryWay({ way: 'whole', because, isAlways: true }) });
  if (!(await isRepeatableQuery(services, task))) return always(MAY_BE_VOLATILE);
  const checked = await checkQuery(services, task, columns);
  if ('problem' in checked) return checked;
  if ('whyWhole' in checked) return always(checked.whyWhole);
  const ofOrder = whyKeepsOrder(job, task);
  return ofOrder ? always(ofOrder) : { limit: describeOtherInputs(task, checked) };
}

/** Undefined if some are unknown. Published tables stand in for those that the job makes by other means than a query. @param known by task */
async function inputColumns(
  services: FuxiServices,
  job: Job,
  resolved: ResolvedTask,
  known: Map<string, readonly TableColumn[] | undefined>,
): Promise<ColumnsByTable | undefined> {
  async function ofTask(task: Task): Promise<readonly TableColumn[] | undefined> {
    const own = await tryResolveTask(services, task);
    const sql = describableQuery(own.task);
    const inputs = sql !== undefined && (await inputColumns(services, job, own, known));
    if (inputs) return (await services.sql.describe({ ...own.task.program, sql }, inputs)).columns;
    const published = task.load && (await services.sqlTables.read(task.load.table));
    return published && 'columns' in published ? published.columns : undefined;
  }
  async function ofFiles(name: string): Promise<readonly TableColumn[]> {
    return (await readTableFiles(services, resolved.task, name, await findTableFiles(services, resolved, name))).reading.columns;
  }
  async function ofInput(name: string, source: TableSource): Promise<readonly TableColumn[] | undefined> {
    if (source.kind === 'sql') return resolved.stored[name]?.columns;
    if (source.kind === 'tree-table') return undefined;
    if (source.kind !== 'task') return ofFiles(name).catch(ignoreRefusal);
    if (!known.has(source.task)) known.set(source.task, await ofTask(job.tasks[source.task]!));
    return known.get(source.task);
  }

  const found: ColumnsByTable = {};
  for (const [name, source] of Object.entries(tablesOf(resolved.task))) {
    const columns = await ofInput(name, source);
    if (!columns?.length) return undefined;
    found[name] = columns;
  }
  return found;
}
