/** Tells `job plan` which inputs of a query with `cache.by` are keyed. It changes nothing. */

import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { whyKeepsOrder } from '../../../services/fuxi/differences-contract.ts';
import { describeQueryWay, MAY_BE_VOLATILE } from '../../../services/fuxi/keyed-query-contract.ts';
import { ignoreRefusal } from '../failures.ts';
import { areAllKnown, bindQuery, type ColumnsByPort, describableQuery, lookUpInputs, type MaybeColumns } from '../follow-columns.ts';
import { findTableFiles, readTableFiles } from '../inputs/find-tables.ts';
import { isRepeatableQuery, type ResolvedTask, tryResolveTask } from '../inputs/resolve-task.ts';
import type { FuxiServices } from '../services.ts';
import { checkQuery, describeOtherInputs } from './check-query.ts';

export const UNKNOWN_INPUTS = 'only a run shows in which inputs a change runs the whole query';

/** `problem`: a run would fail. `limit`: what runs the whole query. It has neither if all inputs are keyed. */
export interface KeyVerdict {
  problem?: string;
  limit?: string | undefined;
}

export async function forecastQuery(services: FuxiServices, job: Job, task: Task): Promise<KeyVerdict> {
  const resolved = await tryResolveTask(services, task);
  const columns = await inputColumns(services, job, resolved, new Map());
  return areAllKnown(columns) ? judgeKey(services, job, resolved.task, columns) : { limit: UNKNOWN_INPUTS };
}

/** @param task resolved */
export async function judgeKey(services: FuxiServices, job: Job, task: Task, columns: ColumnsByPort): Promise<KeyVerdict> {
  const always = (because: string): KeyVerdict => ({ limit: describeQueryWay({ way: 'whole', because, isAlways: true }) });
  if (!(await isRepeatableQuery(services, task))) return always(MAY_BE_VOLATILE);
  const checked = await checkQuery(services, task, columns);
  if ('problem' in checked) return checked;
  if ('whyWhole' in checked) return always(checked.whyWhole);
  const ofOrder = whyKeepsOrder(job, task);
  return ofOrder ? always(ofOrder) : { limit: describeOtherInputs(task, checked) };
}

/** Published tables stand in for those that the job makes by other means than a query. @param known by task */
function inputColumns(
  services: FuxiServices,
  job: Job,
  resolved: ResolvedTask,
  known: Map<string, MaybeColumns>,
): Promise<Record<string, MaybeColumns>> {
  async function columnsOf(task: Task): Promise<MaybeColumns> {
    const own = await tryResolveTask(services, task);
    const inputs = describableQuery(own.task) !== undefined && (await inputColumns(services, job, own, known));
    if (inputs && areAllKnown(inputs)) return (await bindQuery(services, own.task, inputs)).columns;
    const published = task.load && (await services.sqlTables.read(task.load.table));
    return published && 'columns' in published ? published.columns : undefined;
  }
  async function ofFiles(port: string): Promise<MaybeColumns> {
    return (await readTableFiles(services, resolved.task, port, await findTableFiles(services, resolved, port))).reading.columns;
  }
  return lookUpInputs<MaybeColumns>(resolved.task, {
    wrap: (columns) => columns,
    async ofTask(name) {
      if (!known.has(name)) known.set(name, await columnsOf(job.tasks[name]!));
      return known.get(name);
    },
    ofStored: (port, { kind }) => (kind === 'sql' ? resolved.stored[port]?.columns : ofFiles(port).catch(ignoreRefusal)),
  });
}
