import { combineFragments, type Fragment, SINGLE_INSTANCE, type Spread } from './fragment.ts';
import type { Operator } from './plan-format.ts';
import { column, keepColumns, type Rows } from './rows.ts';
import { FEW_ROWS } from './sizes.ts';
import type { SplitContext } from './split-context.ts';
import { keepingOnly } from './spread-keys.ts';

type SetOperator = Extract<Operator, { type: 'LOGICAL_UNION' | 'LOGICAL_EXCEPT' | 'LOGICAL_INTERSECT' }>;

/**
 * Plans `union all`, `except` or `intersect`. If all inputs are replicated (`whole`), they are combined locally, by a single instance if one may be
 * computed only `once`. Otherwise a union gives each replicated input to the first instance alone, so that its rows are not duplicated. `except` and
 * `intersect` need equal rows in the same instance, so large inputs are shuffled by all columns if possible, and others are broadcast.
 */
export function splitSet(
  operator: SetOperator,
  inputs: readonly Fragment[],
  needed: ReadonlySet<number>,
  { stages }: SplitContext,
): Fragment {
  const combine = (sides: readonly Fragment[], spread: Spread): Fragment =>
    combineFragments(sides, keepColumns(setRows(operator, sides), needed), keepingOnly(spread, needed), sizeOf(operator, sides));
  const once = inputs.some(({ spread }) => spread.kind === 'whole' && spread.once);
  if (inputs.every(({ spread }) => spread.kind === 'whole')) return combine(inputs, once ? SINGLE_INSTANCE : { kind: 'whole' });
  if (operator.type === 'LOGICAL_UNION') {
    const parts = inputs.map((input) => (input.spread.kind === 'whole' ? stages.partitionWhole(input) : input));
    return combine(parts, { kind: 'parts' });
  }
  const columns = [...inputs[0]!.types.keys()];
  if (inputs.some(({ size }) => size > FEW_ROWS)) {
    const shuffled = inputs.map((input) => stages.shuffle(input, columns));
    if (shuffled.every((input) => input !== undefined)) return combine(shuffled, shuffled[0]!.spread);
  }
  const gathered = inputs.map((input) => stages.broadcast(input));
  return combine(gathered, { kind: 'whole' });
}

function sizeOf({ type }: SetOperator, inputs: readonly Fragment[]): number {
  const sizes = inputs.map(({ size }) => size);
  return type === 'LOGICAL_UNION' ? sizes.reduce((sum, size) => sum + size, 0) : sizes[0]!;
}

function setRows({ type, setop_all: isAll }: SetOperator, inputs: readonly Rows[]): Rows {
  const word = `${type.slice('LOGICAL_'.length).toLowerCase()}${isAll ? ' all' : ''}`;
  const { types } = inputs[0]!;
  const columns = [...types.keys()].map(column).join(', ') || 'true as nothing';
  return { sql: `(${inputs.map(({ sql }) => `select ${columns} from ${sql} r`).join(` ${word} `)})`, types };
}
