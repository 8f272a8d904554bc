/**
 * DuckDB evaluates a correlated subquery once for each distinct value that it takes from the outer rows, and joins the result back to those rows. So
 * the outer rows are read twice. Partitioning them by those values often lets each instance do all of this without exchanging more rows. Rows that
 * are already replicated, or partitioned that way, are only prepared for two readers (`makeReusable`).
 */
import { combineFragments, type Fragment } from './fragment.ts';
import type { Join, Operator } from './plan-format.ts';
import { asCte, makeReusable } from './reuse-rows.ts';
import { column, type SelectItem, selectFrom } from './rows.ts';
import type { SplitContext } from './split-context.ts';
import { splitJoin } from './split-join.ts';
import { isPartitionedBy, remapKeys } from './spread-keys.ts';
import { typeSql } from './type-sql.ts';

/** Splits such a join (DuckDB's DELIM_JOIN). `splitChild` plans one side of it, and `splitWithValues` the side that reads the distinct values. */
export function splitCorrelated(
  join: Join,
  context: SplitContext,
  splitChild: (side: number) => Fragment,
  splitWithValues: (side: number, values: () => Fragment) => Fragment,
): Fragment {
  const [outerSide, subquerySide] = join.delim_flipped ? [1, 0] : [0, 1];
  const columns = join.duplicate_eliminated_columns ?? [];
  const indexes = columns.map(({ index }) => index);
  const compared = comparedValues(join.children[subquerySide]!).map((i) => indexes[i]!);
  const rows = distributeOuterRows(splitChild(outerSide), indexes, compared.length > 0 ? compared : indexes, context);
  let values: Fragment | undefined;
  const subquery = splitWithValues(subquerySide, () => (values ??= distinctValues(rows, columns, context)));
  const sides: [Fragment, Fragment] = join.delim_flipped ? [subquery, rows] : [rows, subquery];
  return splitJoin(join, ...sides, context.needed.get(join)!, context);
}

function distributeOuterRows(rows: Fragment, indexes: readonly number[], compared: readonly number[], { stages }: SplitContext): Fragment {
  if (rows.spread.kind === 'whole' || isPartitionedBy(rows.spread, indexes)) return makeReusable(rows, stages);
  return stages.colocate(rows, compared);
}

/** The correlated values that the subquery compares for equality. Partitioning the outer rows by them co-locates both sides. */
function comparedValues(operator: Operator): number[] {
  if (operator.type === 'LOGICAL_DELIM_JOIN') return comparedValues(operator.children[operator.delim_flipped ? 1 : 0]!);
  const conditions = 'conditions' in operator ? (operator.conditions ?? []) : [];
  const own = operator.children.flatMap((child, side) => {
    if (child.type !== 'LOGICAL_DELIM_GET') return comparedValues(child);
    const values = conditions
      .filter(({ comparison }) => comparison === 'COMPARE_EQUAL')
      .map(({ left, right }) => (side === 0 ? left : right));
    return values.flatMap((value) => (value.expression_class === 'BOUND_REF' ? [value.index] : []));
  });
  return [...new Set(own)];
}

function distinctValues(
  rows: Fragment,
  columns: readonly { index: number; return_type: Parameters<typeof typeSql>[0] }[],
  { stages }: SplitContext,
): Fragment {
  const selected = columns.map(({ index, return_type: type }): SelectItem => ({ sql: column(index), type: typeSql(type) }));
  const spread = remapKeys(rows.spread, (position) => columns.flatMap(({ index }, i) => (index === position ? [i] : [])));
  const own = combineFragments([rows], selectFrom(rows, new Map(selected.entries()), '', 'distinct '), spread);
  if (spread.kind === 'whole' || spread.keys) return asCte(own, stages);
  const colocated = stages.colocate(own, [...own.types.keys()]);
  const all = new Map(selected.map(({ type }, i) => [i, { sql: column(i), type }]));
  return asCte(combineFragments([colocated], selectFrom(colocated, all, '', 'distinct '), colocated.spread), stages);
}
