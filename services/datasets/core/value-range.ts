/**
 * Uses the min/max statistics of a Parquet row group to rule out that any of its rows passes a filter. In doubt the group is kept, as when the stored
 * type differs from the filter's, or a number is too large for JavaScript.
 */
import type { ColumnChunk } from './parquet-footer.ts';
import type { ValueType } from './parquet-schema.ts';

/** A table filter from DuckDB's JSON plan. */
export interface Filter {
  filter_type: string;
  comparison_type?: string;
  constant?: Constant;
  values?: Constant[];
  child_filter?: Filter;
  child_filters?: Filter[];
}

interface Constant {
  type: { id: string; type_info: { scale?: number } | null };
  is_null: boolean;
  value?: unknown;
}

type Value = number | Buffer;

export function canPass(filter: Filter, chunk: Pick<ColumnChunk, 'min' | 'max'>, valueType: ValueType | undefined): boolean {
  const { filter_type: kind, constant, child_filter: child, child_filters: children = [] } = filter;
  if (kind === 'CONJUNCTION_AND') return children.every((part) => canPass(part, chunk, valueType));
  if (kind === 'CONJUNCTION_OR') return children.some((part) => canPass(part, chunk, valueType));
  if (kind === 'OPTIONAL_FILTER') return child === undefined || canPass(child, chunk, valueType);
  const { min, max } = chunk;
  if (!valueType || !min || !max) return true;
  const [low, high] = [storedValue(min, valueType), storedValue(max, valueType)];
  const mayMatch = (comparison: string, constant: Constant): boolean => {
    const value = constantValue(constant, valueType);
    if (value === undefined || low === undefined || high === undefined) return true;
    // Statistics exclude NaN, which DuckDB orders above all other values.
    return (valueType.type === 'DOUBLE' && comparison.startsWith('COMPARE_GREATER')) || isPossible(comparison, value, low, high);
  };
  if (kind === 'IN_FILTER') return filter.values!.some((value) => mayMatch('COMPARE_EQUAL', value));
  return kind !== 'CONSTANT_COMPARISON' || mayMatch(filter.comparison_type!, constant!);
}

function isPossible(comparison: string, value: Value, low: Value, high: Value): boolean {
  switch (comparison) {
    case 'COMPARE_EQUAL':
      return compare(low, value) <= 0 && compare(value, high) <= 0;
    case 'COMPARE_LESSTHAN':
      return compare(low, value) < 0;
    case 'COMPARE_LESSTHANOREQUALTO':
      return compare(low, value) <= 0;
    case 'COMPARE_GREATERTHAN':
      return compare(high, value) > 0;
    case 'COMPARE_GREATERTHANOREQUALTO':
      return compare(high, value) >= 0;
    default:
      return true;
  }
}

const compare = (a: Value, b: Value): number => (typeof a === 'number' ? a - (b as number) : Buffer.compare(a, b as Buffer));

/** Decodes a min or max statistic. @returns undefined if it can't be compared */
function storedValue(bytes: Buffer, { type, storedAs, factor }: ValueType): Value | undefined {
  if (type === 'VARCHAR') return bytes;
  const number = bytes.length === LENGTHS[storedAs] || storedAs === 'bytes' ? READ[storedAs](bytes) * factor : Number.NaN;
  return Number.isNaN(number) ? undefined : number;
}

const LENGTHS = { int32: 4, int64: 8, double: 8, bytes: 0 };
/** Values beyond 2^53 are rounded. That is harmless, because they are only compared with safe integers. */
const READ: Readonly<Record<ValueType['storedAs'], (bytes: Buffer) => number>> = {
  int32: (bytes) => bytes.readInt32LE(),
  int64: (bytes) => Number(bytes.readBigInt64LE()),
  double: (bytes) => bytes.readDoubleLE(),
  bytes: (bytes) => Number(BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString('hex')}`))),
};

/** Converts a filter's constant. @returns undefined if it can't be compared with the stored values */
function constantValue({ type: { id, type_info: info }, is_null: isNull, value }: Constant, valueType: ValueType): Value | undefined {
  const type = INTEGER_TYPES.has(id) ? 'BIGINT' : id;
  if (isNull || type !== valueType.type || (type === 'DECIMAL' && info?.scale !== valueType.scale)) return undefined;
  if (type === 'VARCHAR') return typeof value === 'string' ? Buffer.from(value) : undefined;
  const number = isHugeint(value) && value.upper === 0 ? value.lower : value;
  return (type === 'DOUBLE' ? Number.isFinite(number) : Number.isSafeInteger(number)) ? (number as number) : undefined;
}

/** DuckDB serializes a 128-bit integer as its two halves. */
const isHugeint = (value: unknown): value is { upper: number; lower: number } => typeof value === 'object' && value !== null;

const INTEGER_TYPES = new Set(['TINYINT', 'SMALLINT', 'INTEGER', 'BIGINT']);
