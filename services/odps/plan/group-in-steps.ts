/**
 * Groups rows in two steps: first those of each instance, and then what the instances found. So only one row of each group and instance is sent.
 *
 * An aggregate over distinct values can't be joined from parts. Its values become keys of the first step instead, and the last step has them all. With several
 * grouping sets, the first step makes the rows of each set, and `grouping` tells them apart.
 */
import { aggregateSql } from './aggregate-sql.ts';
import { columnsIn, expressionSql, typeOf } from './expression-sql.ts';
import { type Fragment, madeOf, ONCE } from './fragment.ts';
import { groupBySql, groupingColumns, groupingKeys } from './operator-sql.ts';
import { isExact, type PartialAggregate, partialAggregate } from './partial-aggregates.ts';
import type { Aggregate, Grouping } from './plan-format.ts';
import { column, type Selected, selectFrom } from './rows.ts';
import { grouped } from './sizes.ts';
import type { Stages } from './stages.ts';
import { typeSql } from './type-sql.ts';

/** For them it makes no difference whether values are distinct. */
const SAME_IF_DISTINCT = new Set(['any_value', 'arbitrary', 'bit_and', 'bit_or', 'bool_and', 'bool_or', 'first', 'max', 'min']);

interface UsedAggregate {
  aggregate: Aggregate;
  /** In the result. */
  place: number;
  /** Undefined for distinct values, which only the last step calculates with. */
  step: PartialAggregate | undefined;
}

/** The rows of the first step. */
interface Found {
  rows: Fragment;
  /** The columns by which the last step groups: the groups, and what tells grouping sets apart. */
  keys: number[];
  /** Where the distinct values are, by their places in the input. */
  values: ReadonlyMap<number, number>;
  /** The first column of what the aggregates found. */
  firstFound: number;
}

/** @returns undefined if an aggregate needs all rows of a group at once */
export function groupInSteps(operator: Grouping, input: Fragment, needed: ReadonlySet<number>, stages: Stages): Fragment | undefined {
  const { groups, expressions, grouping_sets: sets } = operator;
  const used: UsedAggregate[] = [];
  for (const [i, aggregate] of expressions.entries()) {
    if (!needed.has(groups.length + i)) continue;
    const isOfDistinct = aggregate.aggregate_type === 'DISTINCT' && !SAME_IF_DISTINCT.has(aggregate.name);
    const step = isOfDistinct ? undefined : partialAggregate(aggregate);
    // Distinct constants would add no key to the first step, which then has a row even if the input has none.
    if (!step && (!isOfDistinct || columnsIn(aggregate).length === 0)) return undefined;
    used.push({ aggregate, place: groups.length + i, step });
  }
  const hasValues = used.some(({ step }) => !step);
  const hasSameSets = new Set(sets.map(String)).size < sets.length;
  // A grouping set without columns has a row even if there are none in the table.
  if (sets.length > 1 && (hasSameSets || (hasValues && sets.some((set) => set.length === 0)))) return undefined;
  const found = firstStep(operator, input, used);
  return lastStep(operator, { ...found, rows: stages.bringTogether(found.rows, groups.length > 0 ? found.keys : []) }, used, needed);
}

function firstStep(
  { groups, grouping_sets: sets, grouping_functions: functions }: Grouping,
  input: Fragment,
  used: readonly UsedAggregate[],
): Found {
  const values = [...new Set(columnsIn(used.filter(({ step }) => !step)))];
  const written = [
    ...groups.map((group): Selected => ({ sql: expressionSql(group, column), type: typeOf(group) })),
    ...values.map((place): Selected => ({ sql: column(place), type: input.types.get(place)! })),
  ];
  const { rows, keys } = groupingKeys(input, written, sets);
  const places = new Map(values.map((place, i) => [place, groups.length + i]));
  const isSets = sets.length > 1;
  const tellingApart = groupingColumns([...(isSets ? [[...groups.keys()]] : []), ...functions], keys, keys.length);
  const found = used.flatMap(({ step }) => step?.first ?? []);
  const columns = [...keys, ...tellingApart.map(([, each]) => each), ...found];
  const groupBy = groupBySql(keys, isSets ? sets.map((set) => [...set, ...places.values()]) : sets);
  const size = groups.length > 0 ? grouped(input.size) : 1;
  return {
    rows: madeOf([input], selectFrom(rows, new Map(columns.entries()), groupBy), { kind: 'parts' }, size),
    keys: [...groups.keys(), ...tellingApart.map(([place]) => place)],
    values: places,
    firstFound: keys.length + tellingApart.length,
  };
}

function lastStep(
  { groups, expressions, grouping_functions: functions }: Grouping,
  { rows, keys, values, firstFound }: Found,
  used: readonly UsedAggregate[],
  needed: ReadonlySet<number>,
): Fragment {
  const grouping = keys.map((place): Selected => ({ sql: column(place), type: rows.types.get(place)! }));
  const results = new Map(grouping.slice(0, groups.length).entries());
  let next = firstFound;
  for (const { aggregate, place, step } of used) {
    const sql = step ? step.last(step.first.map(() => column(next++))) : aggregateSql(aggregate, (old) => column(values.get(old)!));
    results.set(place, { sql, type: typeSql(aggregate.return_type) });
  }
  const asked = grouping.slice(grouping.length - functions.length);
  for (const [i, each] of asked.entries()) results.set(groups.length + expressions.length + i, each);
  const last = selectFrom(rows, new Map([...results].filter(([place]) => needed.has(place))), groupBySql(grouping, []));
  if (rows.spread.kind === 'whole') return madeOf([rows], last, used.every(({ aggregate }) => isExact(aggregate)) ? rows.spread : ONCE);
  // The rows are shared out by all keys, and the result has only the groups among them.
  const ownKeys = [...groups.keys()].map((place) => new Set([place]));
  return madeOf([rows], last, keys.length > groups.length ? { kind: 'parts' } : { kind: 'parts', keys: ownKeys });
}
