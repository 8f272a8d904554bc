import { CannotSplit } from './cannot-split.ts';
import { withColumns } from './computed-columns.ts';
import { combineFragments, type Fragment, ONCE, type Spread } from './fragment.ts';
import { groupInSteps } from './group-in-steps.ts';
import { operatorRows } from './operator-sql.ts';
import { isOrderIndependent } from './partial-aggregates.ts';
import type { Expression, Grouping } from './plan-format.ts';
import { FEW_ROWS, grouped } from './sizes.ts';
import type { SplitContext } from './split-context.ts';
import { type Keys, keysOf } from './spread-keys.ts';

/**
 * Plans an aggregation with as little shuffling as possible. Its input is replicated (`whole`) or partitioned (`parts`) across the instances of a
 * stage. @param needed the result columns that are used
 */
export function splitGrouping(operator: Grouping, input: Fragment, needed: ReadonlySet<number>, { stages, notes }: SplitContext): Fragment {
  const { groups, grouping_sets: sets } = operator;
  if (sets.length === 1 && sets[0]!.length < groups.length) throw new CannotSplit('it has a key outside of its grouping set');
  const used = operator.expressions.filter((_, i) => needed.has(groups.length + i));
  const groupLocally = (rows: Fragment, spread: Spread): Fragment =>
    combineFragments([rows], operatorRows(operator, rows, needed), spread, groups.length > 0 ? grouped(rows.size) : 1);
  if (input.spread.kind === 'whole') return groupLocally(input, input.spread.once || !used.every(isOrderIndependent) ? ONCE : input.spread);
  const keys = sets.length <= 1 ? keysInGroups(input.spread, groups) : undefined;
  if (keys) return groupLocally(input, { kind: 'parts', keys });

  const inSteps = groupInSteps(operator, input, needed, stages);
  if (inSteps) return inSteps;

  const { fragment, indexes } = withColumns(
    input,
    groups.filter(({ expression_class: kind }) => kind !== 'BOUND_CONSTANT'),
  );
  const together = stages.colocate(fragment, sets.length <= 1 ? indexes : []);
  if (together.spread.kind === 'parts') return groupLocally(together, { kind: 'parts', keys: keysInGroups(together.spread, groups) });
  if (input.size > FEW_ROWS) notes.add(`${used.map(({ name }) => name).join(', ')} over all rows: one instance calculates it`);
  return groupLocally(together, ONCE);
}

/** @returns the partition keys as result columns, if each group is already within one instance */
function keysInGroups(spread: Spread, groups: readonly Expression[]): Keys | undefined {
  const keys = keysOf(spread)?.map(
    (key) => new Set(groups.flatMap((group, i) => (group.expression_class === 'BOUND_REF' && key.has(group.index) ? [i] : []))),
  );
  return keys?.every((key) => key.size > 0) ? keys : undefined;
}
