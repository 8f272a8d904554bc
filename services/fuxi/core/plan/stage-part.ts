/** Derives the input of each instance of a stage (one task of a distributed SQL query) from the query plan. */

import type { QueryPlan, QueryStage, QueryTablePlan, StageShare } from '../../query-contract.ts';
import { inputFilesOf } from '../node/attempt-inputs.ts';
import type { Range } from './splits.ts';

export const instancesOfStage = ({ partitions }: QueryPlan, { instances, shares }: QueryStage): number =>
  instances === 'one' ? 1 : (shares?.length ?? partitions);

export const shareOf = ({ shares }: QueryStage, instance: number): StageShare => shares?.[instance] ?? { from: instance, to: instance + 1 };

/** The part of a table that one instance reads. `table.instances` has the ranges of each partition. A stage with one instance reads all of them. */
export function partOfTable(table: QueryTablePlan, stage: QueryStage, instance: number): QueryTablePlan {
  const { from, to } = shareOf(stage, instance);
  const isDivided = stage.instances === 'all' && table.instances.length > 1;
  return { ...table, instances: [(isDivided ? table.instances.slice(from, to) : table.instances).flat()] };
}

export function tablesOfStage({ tables }: QueryPlan, { reads }: QueryStage): QueryTablePlan[] {
  const names = Object.values(reads).flatMap((read) => ('table' in read ? [read.table] : []));
  return [...new Set(names)].map((name) => tables[name]!);
}

/** The files that an instance of a stage reads. */
export function filesOfStage(plan: QueryPlan, name: string, instance: number): string[] {
  const stage = plan.stages.find((each) => each.name === name);
  if (!stage) return [];
  return tablesOfStage(plan, stage).flatMap((table) => inputFilesOf(partOfTable(table, stage, instance), 0));
}

/** The byte ranges that an instance reads of a table. A Parquet table's ranges count row groups, so its bytes are estimates for equal groups. */
export function rangesOfPart(table: QueryTablePlan, stage: QueryStage, instance: number): Range[] {
  const [ranges] = partOfTable(table, stage, instance).instances;
  if (table.format !== 'parquet') return ranges!;
  const groups = new Map<number, number>();
  for (const [file, first, count] of table.instances.flat()) groups.set(file, Math.max(groups.get(file) ?? 0, first + count));
  return ranges!.map(([file, first, count]) => {
    const groupBytes = table.sizes[file]! / groups.get(file)!;
    return [file, Math.round(first * groupBytes), Math.round(count * groupBytes)];
  });
}

/** Explains why a task does not match a stage, so that rows would be missed or read twice. `sources`: the tasks that it reads. */
export function stageProblem(plan: QueryPlan, name: string, instances: number | 'auto', sources: readonly string[]): string | undefined {
  const stage = plan.stages.find((each) => each.name === name);
  if (!stage) return 'there is no such stage';
  const wanted = instancesOfStage(plan, stage);
  if (instances !== wanted) return `it needs ${wanted} instances, and not ${instances}`;
  for (const read of Object.values(stage.reads)) {
    if ('table' in read) {
      const parts = plan.tables[read.table]?.instances.length;
      if (parts !== 1 && parts !== plan.partitions) return `the table ${read.table} has ${parts ?? 'no'} parts`;
    } else {
      if (!sources.includes(read.stage)) return `there is no pipe from ${read.stage}`;
      const sends = plan.stages.find((each) => each.name === read.stage)?.sends;
      if (read.rows === 'partition' && sends === undefined) return `${read.stage} sends nothing by partition`;
    }
  }
  return undefined;
}
