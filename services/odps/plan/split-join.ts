import { combineFragments, type Fragment, SINGLE_INSTANCE, type Spread } from './fragment.ts';
import { areCoPartitioned, findJoinKeys, isEquality, shuffleSides } from './join-keys.ts';
import { joinRows } from './join-sql.ts';
import { widthOf } from './plan-columns.ts';
import type { Join } from './plan-format.ts';
import { FEW_ROWS } from './sizes.ts';
import type { SplitContext } from './split-context.ts';
import { keepingOnly, partitionKeysOf, remapKeys } from './spread-keys.ts';

/** Join kinds that never return unmatched rows of the right (or left) side, so that side may be broadcast to all instances. */
const RIGHT_BROADCASTABLE = new Set(['INNER', 'LEFT', 'SEMI', 'ANTI', 'MARK', 'SINGLE']);
const LEFT_BROADCASTABLE = new Set(['INNER', 'RIGHT', 'RIGHT_SEMI', 'RIGHT_ANTI']);

/** An `asof` join picks each left row's match among all right rows, so the left side can't be broadcast against a partitioned right. */
const canBroadcastLeft = ({ type, join_type: kind = 'INNER' }: Join): boolean =>
  type !== 'LOGICAL_ASOF_JOIN' && LEFT_BROADCASTABLE.has(kind);

/** Plans a join of two sides, each replicated (`whole`) or partitioned (`parts`) across instances. @param needed the result columns that are used */
export function splitJoin(join: Join, left: Fragment, right: Fragment, needed: ReadonlySet<number>, context: SplitContext): Fragment {
  const [l, r] = distributeSides(join, left, right, context);
  const { kind } = l.spread;
  // Each instance normally computes a replicated side itself. If only one may (`once`), the side is broadcast before it joins a partitioned one.
  const sides: [Fragment, Fragment] =
    kind === r.spread.kind ? [l, r] : kind === 'whole' ? [context.stages.broadcast(l), r] : [l, context.stages.broadcast(r)];
  const spread = keepingOnly(spreadOf(join, sides[0].spread, sides[1].spread), needed);
  return {
    ...combineFragments(sides, joinRows(join, ...sides, needed), spread, sizeOf(join, ...sides)),
    divisible: divisibleReads(join, ...sides),
  };
}

/** A side may be divided if the other could be broadcast, and does not read the same rows. */
function divisibleReads(join: Join, left: Fragment, right: Fragment): string[] {
  const only = ({ divisible = [] }: Fragment, other: Fragment): string[] => divisible.filter((name) => !(name in other.reads));
  return [
    ...(RIGHT_BROADCASTABLE.has(join.join_type ?? 'INNER') ? only(left, right) : []),
    ...(canBroadcastLeft(join) ? only(right, left) : []),
  ];
}

/** Chooses a broadcast or a shuffle, so that rows that can match are in the same instance. */
function distributeSides(join: Join, left: Fragment, right: Fragment, context: SplitContext): [Fragment, Fragment] {
  const { stages, notes, partitions } = context;
  const kind = join.join_type ?? 'INNER';
  const [mayBroadcastLeft, mayBroadcastRight] = [canBroadcastLeft(join), RIGHT_BROADCASTABLE.has(kind)];
  const [isLeftWhole, isRightWhole] = [left, right].map(({ spread }) => spread.kind === 'whole');
  if (isLeftWhole && isRightWhole) return [left, right];
  if ((isRightWhole && mayBroadcastRight) || (isLeftWhole && mayBroadcastLeft)) return [left, right];

  const sides = findJoinKeys(join, left, right);
  if (sides && areCoPartitioned(sides)) return [sides[0].fragment, sides[1].fragment];
  // Broadcasting a small side costs less than shuffling both sides.
  const isWorthBroadcasting = (side: Fragment): boolean => side.size <= FEW_ROWS && side.size * partitions <= left.size + right.size;
  if (mayBroadcastRight && isWorthBroadcasting(right)) return [left, stages.broadcast(right)];
  if (mayBroadcastLeft && isWorthBroadcasting(left)) return [stages.broadcast(left), right];

  const shuffled = sides && shuffleSides(sides, stages);
  if (shuffled) return shuffled;
  if (mayBroadcastRight && (!mayBroadcastLeft || right.size <= left.size)) return [left, stages.broadcast(right)];
  if (mayBroadcastLeft) return [stages.broadcast(left), right];
  notes.add("a join that returns unmatched rows can't be partitioned by equal columns: one instance joins all rows");
  return [stages.broadcast(left), stages.broadcast(right)];
}

function sizeOf({ type, join_type: kind = 'INNER', conditions = [] }: Join, left: Fragment, right: Fragment): number {
  if (type === 'LOGICAL_ASOF_JOIN' || /^(SEMI|ANTI|MARK|SINGLE)$/.test(kind)) return left.size;
  if (kind.startsWith('RIGHT_')) return right.size;
  return conditions.some(isEquality) ? Math.max(left.size, right.size) : left.size * right.size;
}

/** The distribution of the result, over all columns of both sides. */
function spreadOf(join: Join, left: Spread, right: Spread): Spread {
  const kind = join.join_type ?? 'INNER';
  // An `asof` join breaks ties arbitrarily, so only one instance may run it.
  if (left.kind === 'whole' && right.kind === 'whole')
    return left.once || right.once || join.type === 'LOGICAL_ASOF_JOIN' ? SINGLE_INSTANCE : left;
  const shift = kind.startsWith('RIGHT_') ? 0 : widthOf(join.children[0]!);
  const leftKeys = RIGHT_BROADCASTABLE.has(kind) ? partitionKeysOf(left) : undefined;
  const rightKeys = LEFT_BROADCASTABLE.has(kind) ? partitionKeysOf(remapKeys(right, (index) => [index + shift])) : undefined;
  if (!leftKeys || !rightKeys) return { kind: 'parts', keys: leftKeys ?? rightKeys };
  return { kind: 'parts', keys: leftKeys.map((key, i) => new Set([...key, ...rightKeys[i]!])) };
}
