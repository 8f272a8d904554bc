/**
 * Order-preserving key encoding. The address of an item or an index entry is a table id and a byte string, and queries and scans read ranges of
 * these. Here they are in hex, which has the same order.
 *
 *     item    SHA-256 of the partition key | sort key
 *     entry   SHA-256 of the partition key | sort key | SHA-256 of the item's key
 *
 * The hash spreads partitions evenly over scan segments, and keeps the longest keys below Postgres's limit of 2,704 bytes per index row.
 */
import { hash } from 'node:crypto';
import type { Item, Value } from '../contract.ts';
import { EXPONENT_MIN, toDecimal } from '../core/number.ts';
import type { KeyCondition } from '../core/requests/key-condition.ts';
import type { Index, KeySchema, Table } from '../core/table.ts';
import { bytesOf } from '../core/value.ts';

export interface ItemAddress {
  readonly tableId: number;
  readonly key: string;
}

/** `from` is inclusive, `to` is exclusive. */
export interface Range {
  readonly from: string;
  readonly to: string;
}

/** Sorts after every hash. */
const END = 'ff'.repeat(33);
export const FULL_RANGE: Range = { from: '', to: END };

export function itemKey({ partition, sort }: KeySchema, item: Item): string {
  return partitionOf(partition.map(({ name }) => item[name]!)) + sort.map(({ name }) => encode(item[name]!)).join('');
}

export const addressOf = (table: Table, item: Item): ItemAddress => ({ tableId: table.id, key: itemKey(table, item) });

export const idOf = ({ tableId, key }: ItemAddress): string => `${tableId}/${key}`;

export const areDistinct = (addresses: readonly ItemAddress[]): boolean => new Set(addresses.map(idOf)).size === addresses.length;

export const entryKey = (index: Index, item: Item, keyOfItem: string): string => itemKey(index, item) + hash('sha256', keyOfItem);

export function rangeOf({ partition, sort }: KeyCondition): Range {
  const last = sort.at(-1);
  const prefix =
    partitionOf(partition.map(({ values }) => values[0]!)) +
    sort
      .slice(0, -1)
      .map(({ values }) => encode(values[0]!))
      .join('');
  const all = beginningWith(prefix);
  if (!last) return all;
  const [equal, other] = last.values.map((value) => beginningWith(prefix + encode(value))) as [Range, Range];
  switch (last.operator) {
    case '=':
      return equal;
    case '<':
      return { from: all.from, to: equal.from };
    case '<=':
      return { from: all.from, to: equal.to };
    case '>':
      return { from: equal.to, to: all.to };
    case '>=':
      return { from: equal.from, to: all.to };
    case 'BETWEEN':
      return { from: equal.from, to: other.to };
    case 'begins_with':
      return beginningWith(prefix + escaped(last.values[0]!));
  }
}

/** The key range of all items with this item's partition key. */
export const partitionRange = ({ partition }: KeySchema, item: Item): Range => beginningWith(itemKey({ partition, sort: [] }, item));

/** The key range of one of `total` equal segments of a parallel scan, counted from 0. */
export function segmentRange(segment: number, total: number): Range {
  const start = (at: number): string =>
    Math.floor((at * 2 ** 32) / total)
      .toString(16)
      .padStart(8, '0');
  return { from: start(segment), to: segment + 1 === total ? END : start(segment + 1) };
}

/** The rest of a range after `key`, which must lie in it. */
export const rangeAfter = ({ from, to }: Range, key: string, isForward = true): Range =>
  isForward ? { from: `${key}00`, to } : { from, to: key };

function beginningWith(prefix: string): Range {
  let end = prefix.length;
  while (prefix.startsWith('ff', end - 2)) end -= 2;
  return { from: prefix, to: prefix.slice(0, end - 2) + byte(Number.parseInt(prefix.slice(end - 2, end), 16) + 1) };
}

const byte = (number: number): string => number.toString(16).padStart(2, '0');

const partitionOf = (values: readonly Value[]): string => hash('sha256', values.map(encode).join(''));

/** Two zero bytes terminate a value, so it sorts before all longer values with the same prefix. */
const encode = (value: Value): string => `${escaped(value)}0000`;

function escaped(value: Value): string {
  const bytes = value.N === undefined ? bytesOf(value) : orderedNumber(value.N);
  const hex = bytes.toString('hex');
  return bytes.includes(0) ? hex.replaceAll(/../g, (each) => (each === '00' ? '00ff' : each)) : hex;
}

/** Encodes sign, exponent and digits. A negative number has them inverted, and a final 0xff sorts it after negatives with more digits. */
function orderedNumber(text: string): Buffer {
  const { isNegative, digits, exponent } = toDecimal(text);
  if (digits === '') return Buffer.of(2);
  const magnitude = [exponent - EXPONENT_MIN, ...Buffer.from(digits)];
  return Buffer.from(isNegative ? [1, ...magnitude.map((each) => 255 - each), 255] : [3, ...magnitude]);
}
