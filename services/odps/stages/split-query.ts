import type { QueryPlan, SqlFunction } from '../../fuxi/query-contract.ts';
import type { OpenQuery } from '../engine/open-query.ts';
import { isOtsTable } from '../engine/open-source.ts';
import { cannotBeJob } from '../ots/refusals.ts';
import { type PlannedStages, planStages } from '../plan/plan-stages.ts';
import type { ResultParts } from '../plan/split-plan.ts';
import { inlineViews } from './inline-views.ts';
import { assignTables } from './table-plans.ts';

export interface StagedQuery extends Omit<PlannedStages, 'stages'> {
  plan: QueryPlan;
}

/** Splits a query into stages of up to `partitions` instances, and assigns the tables' data to them. */
export async function splitQuery(
  {
    sql,
    views,
    tables,
    functions,
    needed,
    planner,
  }: Pick<OpenQuery, 'sql' | 'views' | 'tables' | 'needed' | 'planner'> & { functions: SqlFunction[] },
  partitions: number,
  result?: ResultParts,
): Promise<StagedQuery> {
  const otsTable = tables.find(isOtsTable);
  if (otsTable) throw cannotBeJob(otsTable.name);
  const assigned = await assignTables(tables, await needed(), partitions);
  const { stages, ...planned } = await planStages(await planner(), {
    sql: inlineViews(sql, views),
    partitions,
    result,
    functions: functions.map(({ name }) => name),
    tables: tables.map(({ name, columns }) => {
      const { rows, plan } = assigned.get(name)!;
      return { name, columns, rows, isSmall: plan.instances.length === 1 };
    }),
  });
  const plans = Object.fromEntries([...assigned].map(([name, { plan }]) => [name, plan]));
  return { plan: { stages, partitions, tables: plans, ...(functions.length > 0 ? { functions } : {}) }, ...planned };
}
