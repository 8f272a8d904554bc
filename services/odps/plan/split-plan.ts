/**
 * Cuts DuckDB's optimised plan of a query into stages, each of which several instances run.
 *
 * The plan is read from the tables up. A *fragment* is the part of it that one stage can run, as SQL, and it grows with each operator. An operator that needs rows of
 * other instances ends it: it is stored as a stage, and the next fragment reads what that sends.
 *
 * What is not known to be right in parts is never guessed. The whole query is one stage then, with the SQL as it was written.
 */

import { quotedName } from '../../datasets/client.ts';
import type { QueryStage } from '../../fuxi/query-contract.ts';
import { CannotSplit } from './cannot-split.ts';
import type { Fragment, StageDraft } from './fragment.ts';
import { mergeStages } from './merge-stages.ts';
import { parsePlan } from './parse-plan.ts';
import { neededColumns } from './plan-columns.ts';
import type { Scan } from './plan-format.ts';
import { column } from './rows.ts';
import { splitOperator } from './split-operator.ts';
import type { ScannedTable, Splitting } from './splitting.ts';
import { Stages } from './stages.ts';

export interface PlannedQuery {
  sql: string;
  /** The names of the result's columns. The plan has none. */
  columns: readonly string[];
  /** The names of all tables that the SQL reads. */
  tables: readonly string[];
  tableOf(scan: Scan): Omit<ScannedTable, 'alias'> | undefined;
  partitions: number;
  /** Of users. */
  functions?: readonly string[];
  /** One instance gives all of the result. */
  hasOneEnd?: boolean;
}

export interface SplitQuery {
  stages: QueryStage[];
  /** What runs as one instance, and why. */
  notes: string[];
}

/** @param plan what `json_serialize_plan` answered */
export function splitPlan(plan: string, query: PlannedQuery): SplitQuery {
  if (query.partitions === 1) return { stages: [wholeQuery(query)], notes: [] };
  try {
    const root = parsePlan(plan, query.functions);
    const notes = new Set<string>();
    const stages = new Stages();
    const tableOf: Splitting['tableOf'] = (scan) => {
      const table = query.tableOf(scan);
      return table && { ...table, alias: `t${query.tables.indexOf(table.name) + 1}` };
    };
    const result = splitOperator(root, {
      needed: neededColumns(root),
      partitions: query.partitions,
      stages,
      tableOf,
      notes,
      named: new Map(),
    });
    const last = lastStage(query.hasOneEnd && result.spread.kind !== 'whole' ? stages.gather(result) : result, query, stages);
    return { stages: mergeStages([...stages.drafts, last]).map(stageOf), notes: [...notes] };
  } catch (error) {
    if (!(error instanceof CannotSplit)) throw error;
    return { stages: [wholeQuery(query)], notes: [`the whole query: one instance runs it, because ${error.message}`] };
  }
}

export function wholeQuery({ sql, tables }: Pick<PlannedQuery, 'sql' | 'tables'>): QueryStage {
  return { name: 's1', instances: 'one', sql, reads: Object.fromEntries(tables.map((table) => [table, { table }])) };
}

function stageOf({ name, spread, select, named, reads, sends }: StageDraft): QueryStage {
  return { name, instances: spread.kind === 'whole' ? 'one' : 'all', sql: withNamed(named, select), reads, ...(sends ? { sends } : {}) };
}

function lastStage(result: Fragment, { columns }: PlannedQuery, stages: Stages): StageDraft {
  const list = columns.map((name, place) => `${column(place)} as ${quotedName(name)}`);
  return { ...result, name: stages.newStageName(), select: `select ${list.join(', ')} from ${result.sql} r` };
}

const withNamed = (named: ReadonlyMap<string, string>, select: string): string =>
  named.size === 0 ? select : `with ${[...named].map(([name, sql]) => `${name} as materialized ${sql}`).join(', ')} ${select}`;
