/** Applies DynamoDB's update expressions to an item. All paths and operands refer to the item as it was before the update. */
import type { Item, Value } from '../../contract.ts';
import { invalid } from '../errors.ts';
import { addOrSubtract } from '../number.ts';
import { isSetType, type SetType, setOf, typeOf } from '../value.ts';
import { childAt, comparePaths, type Path, type Step, valueAt } from './path.ts';

export type Term =
  | { readonly kind: 'path'; readonly path: Path }
  | { readonly kind: 'value'; readonly value: Value }
  | { readonly kind: '+' | '-' | 'if_not_exists' | 'list_append'; readonly operands: readonly [Term, Term] };

export type Action =
  | { readonly kind: 'SET'; readonly path: Path; readonly term: Term }
  | { readonly kind: 'REMOVE'; readonly path: Path }
  | { readonly kind: 'ADD' | 'DELETE'; readonly path: Path; readonly value: Value };

export const WRONG_OPERAND = 'An operand in the update expression has an incorrect data type';
const WRONG_PATH = 'The document path provided in the update expression is invalid for update';

/** @param mismatch the error message for an `ADD` or `DELETE` on an attribute of another type */
export function applyUpdate(item: Item, actions: readonly Action[], mismatch = WRONG_OPERAND): Item {
  // If several actions are invalid for the item, DynamoDB reports an ADD or DELETE first.
  const setsLast = actions.toSorted((a, b) => Number(a.kind === 'SET') - Number(b.kind === 'SET'));
  const results = setsLast.map((action) => ({ path: action.path, value: resultOf(action, item, mismatch) }));
  for (const { path } of results) {
    const parent = valueAt(item, path.slice(0, -1));
    if (!(typeof path.at(-1) === 'number' ? parent?.L : parent?.M)) throw invalid(WRONG_PATH);
  }
  results.sort((a, b) => comparePaths(a.path, b.path));
  // List elements are removed last, and from the end, so that the other indexes stay valid.
  const removals = results.filter(({ path, value }) => !value && valueAt(item, path)).reverse();
  const inOrder = [...results.filter(({ value }) => value), ...removals];
  return inOrder.reduce<Value>((whole, { path, value }) => withValueAt(whole, path, value), { M: item }).M!;
}

/** The value at the action's path after the action; undefined if it is removed. */
function resultOf(action: Action, item: Item, mismatch: string): Value | undefined {
  if (action.kind === 'REMOVE') return undefined;
  if (action.kind === 'SET') return evaluate(action.term, item);
  const [old, given] = [valueAt(item, action.path), action.value];
  if (!old) return action.kind === 'ADD' ? given : undefined;
  const type = typeOf(given);
  if (typeOf(old) !== type) throw invalid(mismatch);
  if (action.kind === 'DELETE') return without(old, given, type as SetType);
  if (isSetType(type)) return setOf(type, [...old[type]!, ...given[type]!]);
  return type === 'N' ? { N: addOrSubtract(old.N!, '+', given.N!) } : { L: [...old.L!, ...given.L!] };
}

/** Set difference. Sets cannot be empty, so a set is removed with its last member. */
function without(set: Value, other: Value, type: SetType): Value | undefined {
  const removed = new Set(other[type]);
  const left = set[type]!.filter((member) => !removed.has(member));
  return left.length > 0 ? { [type]: left } : undefined;
}

function evaluate(term: Term, item: Item): Value {
  if (term.kind === 'value') return term.value;
  if (term.kind === 'path') {
    const value = valueAt(item, term.path);
    if (!value) throw invalid('The provided expression refers to an attribute that does not exist in the item');
    return value;
  }
  const [first, second] = term.operands;
  if (term.kind === 'if_not_exists') return (first.kind === 'path' && valueAt(item, first.path)) || evaluate(second, item);
  const [a, b] = [evaluate(first, item), evaluate(second, item)];
  if (term.kind === 'list_append' && a.L && b.L) return { L: [...a.L, ...b.L] };
  if (term.kind !== 'list_append' && a.N !== undefined && b.N !== undefined) return { N: addOrSubtract(a.N, term.kind, b.N) };
  throw invalid(WRONG_OPERAND);
}

/** A copy with the value at the path replaced or removed. An index past the end of a list appends. */
function withValueAt(whole: Value, [step, ...rest]: readonly Step[], value: Value | undefined): Value {
  const part = rest.length === 0 ? value : withValueAt(childAt(whole, step!)!, rest, value);
  if (typeof step === 'number') return { L: part ? whole.L!.toSpliced(step, 1, part) : whole.L!.toSpliced(step, 1) };
  if (part) return { M: { ...whole.M, [step!]: part } };
  const { [step!]: _removed, ...others } = whole.M!;
  return { M: others };
}
