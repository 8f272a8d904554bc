/** Evaluates condition expressions on an item. A missing attribute is not equal to, less than or greater than any value. */
import type { Item, Value } from '../../contract.ts';
import { bytesOf, compare, isEqual, isSetType, typeOf } from '../value.ts';
import { type Path, valueAt } from './path.ts';

export const COMPARATORS = ['=', '<>', '<', '<=', '>', '>='] as const;
export const TEST_FUNCTIONS = ['attribute_exists', 'attribute_not_exists', 'attribute_type', 'begins_with', 'contains'] as const;
export type Operator = (typeof COMPARATORS)[number] | (typeof TEST_FUNCTIONS)[number] | 'BETWEEN' | 'IN';

export type Operand = { readonly kind: 'path' | 'size'; readonly path: Path } | { readonly kind: 'value'; readonly value: Value };

export interface Test {
  readonly kind: 'test';
  readonly operator: Operator;
  readonly operands: readonly Operand[];
}
export type Condition = Test | { readonly kind: 'AND' | 'OR' | 'NOT'; readonly parts: readonly Condition[] };

export const testsOf = (condition: Condition): Test[] => (condition.kind === 'test' ? [condition] : condition.parts.flatMap(testsOf));

export const pathsOf = (condition: Condition): Path[] =>
  testsOf(condition).flatMap(({ operands }) => operands.flatMap((each) => (each.kind === 'value' ? [] : [each.path])));

export function conditionHolds(condition: Condition, item: Item | undefined): boolean {
  switch (condition.kind) {
    case 'AND':
      return condition.parts.every((part) => conditionHolds(part, item));
    case 'OR':
      return condition.parts.some((part) => conditionHolds(part, item));
    case 'NOT':
      return !conditionHolds(condition.parts[0]!, item);
    case 'test': {
      const [subject, ...others] = condition.operands.map((operand) => evaluate(operand, item));
      return PASSES[condition.operator](subject, others);
    }
  }
}

type MaybeValue = Value | undefined;

const PASSES: Readonly<Record<Operator, (subject: MaybeValue, others: readonly MaybeValue[]) => boolean>> = {
  '=': (a, [b]) => isEqual(a, b),
  '<>': (a, [b]) => !isEqual(a, b),
  '<': (a, [b]) => compare(a, b) < 0,
  '<=': (a, [b]) => compare(a, b) <= 0,
  '>': (a, [b]) => compare(a, b) > 0,
  '>=': (a, [b]) => compare(a, b) >= 0,
  BETWEEN: (a, [low, high]) => compare(a, low) >= 0 && compare(a, high) <= 0,
  IN: (a, others) => others.some((each) => isEqual(a, each)),
  attribute_exists: (a) => a !== undefined,
  attribute_not_exists: (a) => a === undefined,
  attribute_type: (a, [type]) => a !== undefined && typeOf(a) === type?.S,
  begins_with: (a, [start]) => positionIn(a, start) === 0,
  contains: (a, [part]) => a !== undefined && part !== undefined && contains(a, part),
};

/** Index of a substring in a string, or of bytes in a binary value; otherwise -1. */
function positionIn(whole: MaybeValue, part: MaybeValue): number {
  if (whole?.S !== undefined && part?.S !== undefined) return whole.S.indexOf(part.S);
  return whole?.B !== undefined && part?.B !== undefined ? bytesOf(whole).indexOf(bytesOf(part)) : -1;
}

function contains(whole: Value, part: Value): boolean {
  const type = typeOf(whole);
  if (type === 'L') return whole.L!.some((each) => isEqual(each, part));
  if (isSetType(type)) return whole[type]!.some((member) => member === part[type[0] as 'S' | 'N' | 'B']);
  return positionIn(whole, part) >= 0;
}

function evaluate(operand: Operand, item: Item | undefined): MaybeValue {
  if (operand.kind === 'value') return operand.value;
  const value = valueAt(item, operand.path);
  if (operand.kind === 'path' || !value) return value;
  const { S, B, SS, NS, BS, L, M } = value;
  const size = (S ?? SS ?? NS ?? BS ?? L ?? (M && Object.keys(M)) ?? (B === undefined ? undefined : bytesOf(value)))?.length;
  return size === undefined ? undefined : { N: String(size) };
}
