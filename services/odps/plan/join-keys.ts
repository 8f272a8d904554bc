import { withKeyColumns } from './computed-columns.ts';
import { typeOf } from './expression-sql.ts';
import type { Fragment } from './fragment.ts';
import type { Join, JoinCondition } from './plan-format.ts';
import { partitionKeysOf } from './spread-keys.ts';
import type { Stages } from './stages.ts';

/** One side of a shuffle join. `indexes` has the index of its key column for each equality condition. */
interface Side {
  fragment: Fragment;
  indexes: number[];
  /** For each key by which the side is already partitioned, the index of the condition that compares it. Undefined if any key has none. */
  conditions: number[] | undefined;
}

export type Sides = [left: Side, right: Side];

/** Whether a condition can be a shuffle key. Both sides must have the same type, because different types hash differently. */
export const isEquality = ({ comparison, left, right }: JoinCondition): boolean =>
  (comparison === 'COMPARE_EQUAL' || comparison === 'COMPARE_NOT_DISTINCT_FROM') && typeOf(left) === typeOf(right);

/** Finds the keys for a shuffle join. @returns undefined if there is no equality condition, or the join can't be shuffled */
export function findJoinKeys({ join_type: kind, conditions = [] }: Join, left: Fragment, right: Fragment): Sides | undefined {
  const equal = conditions.filter(isEquality);
  // A MARK join (`not in`) needs all right rows, since a single null there changes the answer.
  if (equal.length === 0 || kind === 'MARK') return undefined;
  return [
    sideOf(
      left,
      equal.map((condition) => condition.left),
    ),
    sideOf(
      right,
      equal.map((condition) => condition.right),
    ),
  ];
}

function sideOf(rows: Fragment, values: Parameters<typeof withKeyColumns>[1]): Side {
  const { fragment, indexes } = withKeyColumns(rows, values);
  const conditions = partitionKeysOf(rows.spread)?.map((key) => indexes.findIndex((index) => key.has(index)));
  return { fragment, indexes, conditions: conditions?.includes(-1) ? undefined : conditions };
}

/** Whether both sides are already partitioned by the same join keys. */
export const areCoPartitioned = ([left, right]: Sides): boolean =>
  left.conditions !== undefined && String(left.conditions) === String(right.conditions);

/** Shuffles one or both sides by the join keys. @returns undefined if the keys' types can't be hashed */
export function shuffleSides([left, right]: Sides, stages: Stages): [Fragment, Fragment] | undefined {
  const unshuffledSide = left.conditions ? left : right.conditions ? right : undefined;
  const order = unshuffledSide?.conditions ?? [...left.indexes.keys()];
  const [l, r] = [left, right].map((side) =>
    side === unshuffledSide
      ? side.fragment
      : stages.shuffle(
          side.fragment,
          order.map((i) => side.indexes[i]!),
        ),
  );
  return l && r ? [l, r] : undefined;
}
