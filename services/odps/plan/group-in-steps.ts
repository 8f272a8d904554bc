/**
 * Two-phase aggregation: each instance aggregates its own rows, and a second step merges the partial results. So only one row per group and instance
 * is shuffled.
 *
 * Partial results of distinct aggregates can't be merged. So their arguments become extra group keys of the first step, and the last step sees all
 * values. With several grouping sets, the first step produces rows for each set, and a column with SQL's `grouping()` tells the sets apart.
 */

import { aggregateSql } from './aggregate-sql.ts';
import { columnsIn, expressionSql, typeOf } from './expression-sql.ts';
import { combineFragments, type Fragment, SINGLE_INSTANCE } from './fragment.ts';
import { groupBySql, groupingColumns, groupingKeys } from './operator-sql.ts';
import { isOrderIndependent, type PartialAggregate, partialAggregate } from './partial-aggregates.ts';
import type { Aggregate, Grouping } from './plan-format.ts';
import { column, type Rows, type SelectItem, selectFrom } from './rows.ts';
import { FEW_ROWS, rowsAfterGrouping } from './sizes.ts';
import type { Stages } from './stages.ts';
import { typeSql } from './type-sql.ts';

/** Aggregates whose result is the same with and without `distinct`. */
const SAME_IF_DISTINCT = new Set(['any_value', 'arbitrary', 'bit_and', 'bit_or', 'bool_and', 'bool_or', 'first', 'max', 'min']);

interface UsedAggregate {
  aggregate: Aggregate;
  index: number;
  /** The SQL for both steps. Undefined for a distinct aggregate, which only the last step computes. */
  step: PartialAggregate | undefined;
}

/** The output of the first step. */
interface PartialResults {
  rows: Fragment;
  /** Group keys of the last step: the groups, plus the `grouping` columns. */
  keys: number[];
  /** Column index of each argument of a distinct aggregate, by its index in the input. */
  values: ReadonlyMap<number, number>;
  /** Index of the first column of partial results. */
  firstPartial: number;
}

/** Plans the aggregation in two steps. `needed`: the output columns that are used. @returns undefined if an aggregate needs a whole group at once */
export function groupInTwoPhases(operator: Grouping, input: Fragment, needed: ReadonlySet<number>, stages: Stages): Fragment | undefined {
  const { groups, expressions, grouping_sets: sets } = operator;
  const used: UsedAggregate[] = [];
  for (const [i, aggregate] of expressions.entries()) {
    if (!needed.has(groups.length + i)) continue;
    const isDistinct = aggregate.aggregate_type === 'DISTINCT' && !SAME_IF_DISTINCT.has(aggregate.name);
    const step = isDistinct ? undefined : partialAggregate(aggregate);
    // A distinct aggregate of a constant would add no key to the first step, which would then emit a row even for empty input.
    if (!step && (!isDistinct || columnsIn(aggregate).length === 0)) return undefined;
    used.push({ aggregate, index: groups.length + i, step });
  }
  const hasDistinct = used.some(({ step }) => !step);
  const hasDuplicateSets = new Set(sets.map(String)).size < sets.length;
  // Give up on duplicate grouping sets, and on distinct aggregates with an empty set, which yields a row even for empty input.
  if (sets.length > 1 && (hasDuplicateSets || (hasDistinct && sets.some((set) => set.length === 0)))) return undefined;
  const found = firstStep(operator, input, used);
  return lastStep(operator, { ...found, rows: stages.colocate(found.rows, groups.length > 0 ? found.keys : []) }, used, needed);
}

function firstStep(
  { groups, grouping_sets: sets, grouping_functions: functions }: Grouping,
  input: Fragment,
  used: readonly UsedAggregate[],
): PartialResults {
  const values = [...new Set(columnsIn(used.filter(({ step }) => !step)))];
  const keyItems = [
    ...groups.map((group): SelectItem => ({ sql: expressionSql(group, column), type: typeOf(group) })),
    ...values.map((index): SelectItem => ({ sql: column(index), type: input.types.get(index)! })),
  ];
  const { rows, keys } = groupingKeys(input, keyItems, sets);
  const indexes = new Map(values.map((index, i) => [index, groups.length + i]));
  const hasSeveralSets = sets.length > 1;
  const setMarkers = groupingColumns([...(hasSeveralSets ? [[...groups.keys()]] : []), ...functions], keys, keys.length);
  const found = used.flatMap(({ step }) => step?.first ?? []);
  const columns = [...keys, ...setMarkers.map(([, each]) => each), ...found];
  const groupBy = groupBySql(keys, hasSeveralSets ? sets.map((set) => [...set, ...indexes.values()]) : sets);
  const size = groups.length > 0 ? rowsAfterGrouping(input.size) : 1;
  // Counting the groups reads the input once more, which is cheap only for a scan.
  const maySkip = input.isQuickScan !== undefined && input.ctes.size === 0 && size > FEW_ROWS && setMarkers.length === 0;
  return {
    rows: {
      ...combineFragments([input], selectFrom(rows, new Map(columns.entries()), groupBy), { kind: 'parts' }, size),
      divisible: input.divisible,
      unaggregated: maySkip ? withoutAggregating(rows, keys, found) : undefined,
    },
    keys: [...groups.keys(), ...setMarkers.map(([index]) => index)],
    values: indexes,
    firstPartial: keys.length + setMarkers.length,
  };
}

/** The first step for an instance whose rows are mostly in different groups. */
function withoutAggregating(rows: Rows, keys: readonly SelectItem[], partials: PartialAggregate['first']): Fragment['unaggregated'] {
  if (partials.some(({ ofRow }) => ofRow === undefined)) return undefined;
  const columns = [...keys, ...partials.map(({ ofRow, type }) => ({ sql: `cast(${ofRow} as ${type})`, type }))];
  return {
    sql: selectFrom(rows, new Map(columns.entries())).sql,
    groups: `select hash(${keys.map(({ sql }) => sql).join(', ')}) as hash from ${rows.sql} r`,
  };
}

function lastStep(
  { groups, expressions, grouping_functions: functions }: Grouping,
  { rows, keys, values, firstPartial }: PartialResults,
  used: readonly UsedAggregate[],
  needed: ReadonlySet<number>,
): Fragment {
  const grouping = keys.map((index): SelectItem => ({ sql: column(index), type: rows.types.get(index)! }));
  const results = new Map(grouping.slice(0, groups.length).entries());
  let next = firstPartial;
  for (const { aggregate, index, step } of used) {
    const sql = step ? step.last(step.first.map(() => column(next++))) : aggregateSql(aggregate, (old) => column(values.get(old)!));
    results.set(index, { sql, type: typeSql(aggregate.return_type) });
  }
  const groupingCalls = grouping.slice(grouping.length - functions.length);
  for (const [i, each] of groupingCalls.entries()) results.set(groups.length + expressions.length + i, each);
  const last = selectFrom(rows, new Map([...results].filter(([index]) => needed.has(index))), groupBySql(grouping, []));
  if (rows.spread.kind === 'whole')
    return combineFragments([rows], last, used.every(({ aggregate }) => isOrderIndependent(aggregate)) ? rows.spread : SINGLE_INSTANCE);
  // The rows are partitioned by all keys, but the result keeps only the groups, so it may lose the partitioning.
  const ownKeys = [...groups.keys()].map((index) => new Set([index]));
  return combineFragments([rows], last, keys.length > groups.length ? { kind: 'parts' } : { kind: 'parts', keys: ownKeys });
}
