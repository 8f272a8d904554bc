/**
 * Splits DuckDB's optimised plan into stages, each run by several instances.
 *
 * The plan is walked bottom-up. A *fragment* is the SQL of the part that one stage can run, and it grows with each operator. An operator that needs
 * rows from other instances ends it: the fragment becomes a stage, and the next fragment reads that stage's output.
 *
 * If anything is not known to be safe to distribute, the whole query becomes one stage with the original SQL.
 */

import { quotedName } from '../../datasets/client.ts';
import type { QueryStage } from '../../fuxi/query-contract.ts';
import { canSpill } from './can-spill.ts';
import { CannotSplit } from './cannot-split.ts';
import type { Fragment, StageDraft } from './fragment.ts';
import { mergeStages } from './merge-stages.ts';
import { parsePlan } from './parse-plan.ts';
import { neededColumns } from './plan-columns.ts';
import type { Scan } from './plan-format.ts';
import { column } from './rows.ts';
import { finalOrder } from './sort-by-ranges.ts';
import type { ScannedTable, SplitContext } from './split-context.ts';
import { splitOperator } from './split-operator.ts';
import { Stages } from './stages.ts';

export interface PlannedQuery {
  sql: string;
  /** Result column names, which the plan lacks. */
  columns: readonly string[];
  /** The names of all tables that the SQL reads. */
  tables: readonly string[];
  tableOf(scan: Scan): Omit<ScannedTable, 'alias'> | undefined;
  partitions: number;
  functions?: readonly string[];
  result?: ResultParts;
}

/** How many instances may produce the result. @default one if it is ordered, and otherwise many */
export type ResultParts = 'one' | 'many';

export interface SplitQuery {
  stages: QueryStage[];
  /** Notices about the parts that run in a single instance, and why. */
  notes: string[];
  /** The whole query is known to run in less memory than its data needs. */
  canSpill?: boolean;
}

/** Splits `plan`, the output of DuckDB's `json_serialize_plan`. `query.partitions` is the number of instances of a parallel stage. */
export function splitPlan(plan: string, query: PlannedQuery): SplitQuery {
  if (query.partitions === 1) return { stages: [singleStage(query)], notes: [] };
  try {
    const root = parsePlan(plan, query.functions);
    const notes = new Set<string>();
    const stages = new Stages();
    const tableOf: SplitContext['tableOf'] = (scan) => {
      const table = query.tableOf(scan);
      return table && { ...table, alias: `t${query.tables.indexOf(table.name) + 1}` };
    };
    const needed = neededColumns(root);
    const sortedByRanges = query.result === 'many' ? finalOrder(root) : undefined;
    const result = splitOperator(root, { needed, partitions: query.partitions, stages, tableOf, notes, ctes: new Map(), sortedByRanges });
    const last = lastStage(query.result === 'one' && result.spread.kind !== 'whole' ? stages.broadcast(result) : result, query, stages);
    return { stages: mergeStages([...stages.drafts, last]).map(stageOf), notes: [...notes], canSpill: canSpill(root) };
  } catch (error) {
    if (!(error instanceof CannotSplit)) throw error;
    return { stages: [singleStage(query)], notes: [`the whole query: one instance runs it, because ${error.message}`] };
  }
}

export function singleStage({ sql, tables }: Pick<PlannedQuery, 'sql' | 'tables'>): QueryStage {
  return { name: 's1', instances: 'one', sql, reads: Object.fromEntries(tables.map((table) => [table, { table }])) };
}

function stageOf({ name, spread, select, ctes, reads, sends, divisible = [], unaggregated }: StageDraft): QueryStage {
  return {
    name,
    instances: spread.kind === 'whole' ? 'one' : 'all',
    sql: withCtes(ctes, select),
    reads,
    ...(sends ? { sends } : {}),
    ...(divisible.length > 0 && { divisible: [...divisible] }),
    ...(unaggregated && { unaggregated }),
  };
}

function lastStage(result: Fragment, { columns }: PlannedQuery, stages: Stages): StageDraft {
  const list = columns.map((name, index) => `${column(index)} as ${quotedName(name)}`);
  return { ...result, name: stages.newStageName(), select: `select ${list.join(', ')} from ${result.sql} r` };
}

const withCtes = (ctes: ReadonlyMap<string, string>, select: string): string =>
  ctes.size === 0 ? select : `with ${[...ctes].map(([name, sql]) => `${name} as materialized ${sql}`).join(', ')} ${select}`;
