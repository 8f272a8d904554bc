/** Types, sizes and order of DynamoDB attribute values, such as `{ N: '1' }`. They must be in the canonical form of `parse-value.ts`. */
import type { Item, Value } from '../contract.ts';
import { compareNumbers, numberBytes } from './number.ts';

export type ValueType = keyof Value;
export type SetType = 'SS' | 'NS' | 'BS';

export const ITEM_BYTES_MAX = 400 * 1024;
/** Maximum nesting depth of lists and maps. A top-level attribute is level 1. */
export const NESTING_MAX = 32;

export const typeOf = (value: Value): ValueType => Object.keys(value)[0] as ValueType;

export const isSetType = (type: ValueType): type is SetType => type === 'SS' || type === 'NS' || type === 'BS';

export const attribute = (item: Item | undefined, name: string): Value | undefined =>
  item !== undefined && Object.hasOwn(item, name) ? item[name] : undefined;

export const pick = (item: Item, names: readonly string[]): Item =>
  Object.fromEntries(names.filter((name) => Object.hasOwn(item, name)).map((name) => [name, item[name]!]));

/** The canonical form of a set: sorted, without duplicates. */
export const setOf = (type: SetType, members: Iterable<string>): Value => ({
  [type]: [...new Set(members)].sort(type === 'NS' ? compareNumbers : undefined),
});

/** The bytes of a string or a binary value. */
export const bytesOf = ({ S, B }: Value): Buffer => (S === undefined ? Buffer.from(B!, 'base64') : Buffer.from(S));

const textBytes = (text: string): number => Buffer.byteLength(text);
const binaryBytes = (base64: string): number => Buffer.byteLength(base64, 'base64');

function sum<T>(list: readonly T[], count: (each: T) => number): number {
  let total = 0;
  for (const each of list) total += count(each);
  return total;
}

/** The size as DynamoDB counts it, for its limits and capacity units. */
export function valueBytes({ S, N, B, SS, NS, BS, L, M }: Value): number {
  if (S !== undefined) return textBytes(S);
  if (N !== undefined) return numberBytes(N);
  if (B !== undefined) return binaryBytes(B);
  if (SS) return sum(SS, textBytes);
  if (NS) return sum(NS, numberBytes);
  if (BS) return sum(BS, binaryBytes);
  if (L) return 3 + L.length + sum(L, valueBytes);
  return M ? 3 + Object.keys(M).length + itemBytes(M) : 1;
}

export const itemBytes = (item: Item | undefined): number =>
  item ? sum(Object.keys(item), (name) => textBytes(name) + valueBytes(item[name]!)) : 0;

export function depthOf({ L, M }: Value): number {
  return 1 + (L ?? Object.values(M ?? {})).reduce((most, each) => Math.max(most, depthOf(each)), 0);
}

export function isEqual(a: Value | undefined, b: Value | undefined): boolean {
  if (!a || !b) return false;
  const type = typeOf(a);
  if (type !== typeOf(b)) return false;
  if (type === 'M') return isSameItem(a.M, b.M);
  if (type === 'L') return a.L!.length === b.L!.length && a.L!.every((each, i) => isEqual(each, b.L![i]));
  if (isSetType(type)) return a[type]!.length === b[type]!.length && a[type]!.every((each, i) => each === b[type]![i]);
  return a[type] === b[type];
}

export function isSameItem(a: Item | undefined, b: Item | undefined): boolean {
  if (a === b || !a || !b) return a === b;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => isEqual(a[name], attribute(b, name)));
}

/** Negative if `a` comes first. Strings are ordered by their UTF-8 bytes. NaN for unordered values, so that every comparison is false. */
export function compare(a: Value | undefined, b: Value | undefined): number {
  if (!a || !b) return Number.NaN;
  const type = typeOf(a);
  if (type !== typeOf(b)) return Number.NaN;
  if (type === 'N') return compareNumbers(a.N!, b.N!);
  return type === 'S' || type === 'B' ? Buffer.compare(bytesOf(a), bytesOf(b)) : Number.NaN;
}
