import { CannotSplit } from './cannot-split.ts';
import { withKeyColumns } from './computed-columns.ts';
import { combineFragments, type Fragment, SINGLE_INSTANCE, type Spread } from './fragment.ts';
import { groupInTwoPhases } from './group-in-steps.ts';
import { operatorRows } from './operator-sql.ts';
import { isOrderIndependent } from './partial-aggregates.ts';
import type { Expression, Grouping } from './plan-format.ts';
import { FEW_ROWS, rowsAfterGrouping } from './sizes.ts';
import type { SplitContext } from './split-context.ts';
import { type Keys, partitionKeysOf } from './spread-keys.ts';

/**
 * Plans an aggregation with as little shuffling as possible. If each instance already has complete groups, it aggregates them locally. Otherwise the
 * plan aggregates in two phases if it can, or else first brings each group's rows to one instance. Replicated rows (`whole`) are aggregated by a
 * single instance if they may be computed only `once`, or if an aggregate depends on their order. @param needed the result columns that are used
 */
export function splitGrouping(operator: Grouping, input: Fragment, needed: ReadonlySet<number>, { stages, notes }: SplitContext): Fragment {
  const { groups, grouping_sets: sets } = operator;
  if (sets.length === 1 && sets[0]!.length < groups.length) throw new CannotSplit('it has a key outside of its grouping set');
  const used = operator.expressions.filter((_, i) => needed.has(groups.length + i));
  const groupLocally = (rows: Fragment, spread: Spread): Fragment =>
    combineFragments([rows], operatorRows(operator, rows, needed), spread, groups.length > 0 ? rowsAfterGrouping(rows.size) : 1);
  if (input.spread.kind === 'whole')
    return groupLocally(input, input.spread.once || !used.every(isOrderIndependent) ? SINGLE_INSTANCE : input.spread);
  const keys = sets.length <= 1 ? keysInGroups(input.spread, groups) : undefined;
  if (keys) return groupLocally(input, { kind: 'parts', keys });

  const twoPhase = groupInTwoPhases(operator, input, needed, stages);
  if (twoPhase) return twoPhase;

  const { fragment, indexes } = withKeyColumns(
    input,
    groups.filter(({ expression_class: kind }) => kind !== 'BOUND_CONSTANT'),
  );
  const colocated = stages.colocate(fragment, sets.length <= 1 ? indexes : []);
  if (colocated.spread.kind === 'parts') return groupLocally(colocated, { kind: 'parts', keys: keysInGroups(colocated.spread, groups) });
  if (input.size > FEW_ROWS) notes.add(`${used.map(({ name }) => name).join(', ')} over all rows: one instance calculates it`);
  return groupLocally(colocated, SINGLE_INSTANCE);
}

/** @returns the partition keys as result columns, if each group is already within one instance */
function keysInGroups(spread: Spread, groups: readonly Expression[]): Keys | undefined {
  const keys = partitionKeysOf(spread)?.map(
    (key) => new Set(groups.flatMap((group, i) => (group.expression_class === 'BOUND_REF' && key.has(group.index) ? [i] : []))),
  );
  return keys?.every((key) => key.size > 0) ? keys : undefined;
}
