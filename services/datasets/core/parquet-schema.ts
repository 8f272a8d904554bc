/** The columns of a Parquet file, and how their values are stored in its statistics. */
import { type Span, ThriftReader } from './thrift-reader.ts';

/** A leaf column. A list or struct column of the table consists of several leaf columns in the file. */
export interface ParquetColumn {
  /** Name of the top-level column in the table. */
  name: string;
  /** Absent if the values can't be compared. */
  values?: ValueType;
  /** Set for a leaf at any depth that stores integers, which includes decimals and timestamps. */
  integers?: IntegerEncoding;
  /** Set for nested text: the key that has it, or a list or map of it. */
  textKey?: { name: string; isMap?: true };
}

export interface IntegerEncoding {
  encoding: 'signed' | 'unsigned' | 'big-endian';
  scale: number;
}

export interface ValueType {
  /** DuckDB's name of the type. All signed integers are BIGINT. */
  type: 'BIGINT' | 'DATE' | 'DECIMAL' | 'DOUBLE' | 'TIMESTAMP' | 'TIMESTAMP WITH TIME ZONE' | 'VARCHAR';
  storedAs: 'int32' | 'int64' | 'double' | 'bytes';
  scale: number;
  /** Multiplier that converts a stored value to DuckDB's unit. */
  factor: number;
}

/** Thrift field ids of SchemaElement. `stored` is the physical type, and `meaning` is `converted_type`. */
const ELEMENT = { stored: 1, repetition: 3, name: 4, children: 5, meaning: 6, scale: 7, logical: 10 };
const LOGICAL_TIMESTAMP = 8;
const TIMESTAMP = { isUtc: 1, unit: 2 };
const PHYSICAL_TYPES = { 1: 'int32', 2: 'int64', 5: 'double', 6: 'bytes', 7: 'bytes' } as const;
const REPEATED = 2;
/** DuckDB types by Parquet's ConvertedType. */
const BY_CONVERTED_TYPE: Readonly<Record<number, ValueType['type']>> = {
  0: 'VARCHAR',
  4: 'VARCHAR',
  5: 'DECIMAL',
  6: 'DATE',
  9: 'TIMESTAMP',
  10: 'TIMESTAMP',
  15: 'BIGINT',
  16: 'BIGINT',
  17: 'BIGINT',
  18: 'BIGINT',
};
const TIMESTAMP_MILLIS = 9;
const UNSIGNED_TYPES = [11, 12, 13, 14];
const BY_PHYSICAL_TYPE: Readonly<Record<string, ValueType['type']>> = { int32: 'BIGINT', int64: 'BIGINT', double: 'DOUBLE' };
/** Multipliers from Parquet's TimeUnit (1: milliseconds, 2: microseconds) to the microseconds of DuckDB's timestamps. */
const UNIT_FACTORS: Readonly<Record<number, number>> = { 1: 1000, 2: 1 };

interface Element {
  name: string;
  children: number;
  values?: ValueType;
  integers?: IntegerEncoding;
}

/** Lists the leaf columns. `elements` has the byte range of each schema node in `description` (the file's metadata), depth first from the root. */
export function columnsOf(description: Buffer, elements: readonly Span[]): ParquetColumn[] {
  const columns: ParquetColumn[] = [];
  let at = 1;
  const addLeaves = (above: readonly string[]): void => {
    const { name: own, children, values, integers } = readElement(description, elements[at++]!);
    const path = [...above, own];
    const isNested = above.length > 0;
    const textKey = isNested && values?.type === 'VARCHAR' && textKeyOf(path);
    if (children === 0)
      columns.push({ name: path[0]!, ...(values && !isNested && { values }), ...(integers && { integers }), ...(textKey && { textKey }) });
    for (let i = 0; i < children; i++) addLeaves(path);
  };
  while (at < elements.length) addLeaves([]);
  return columns;
}

/** Parquet puts a list's values in `list.element`, and a map's in `key_value.value`. Undefined for a map's keys. */
function textKeyOf(path: readonly string[]): ParquetColumn['textKey'] {
  const ending = path.slice(-2).join('.');
  if (ending === 'key_value.key') return undefined;
  if (path.length < 3 || !['list.element', 'key_value.value'].includes(ending)) return { name: path.at(-1)! };
  const key = textKeyOf(path.slice(0, -2));
  return key && ending === 'key_value.value' ? { ...key, isMap: true } : key;
}

function readElement(description: Buffer, { start }: Span): Element {
  const reader = new ThriftReader(description, start);
  const fields = { stored: 0, repetition: 0, name: '', children: 0, meaning: -1, scale: 0 };
  let timestamp: Pick<ValueType, 'type' | 'factor'> | undefined;
  for (const { id } of reader.fields()) {
    if (id === ELEMENT.name) fields.name = String(reader.text());
    else if (id === ELEMENT.logical) timestamp = readTimestamp(reader);
    else
      for (const key of ['stored', 'repetition', 'children', 'meaning', 'scale'] as const)
        if (id === ELEMENT[key]) fields[key] = reader.number();
  }
  const { name, children, meaning, scale, repetition } = fields;
  const storedAs = PHYSICAL_TYPES[fields.stored as keyof typeof PHYSICAL_TYPES];
  const type = timestamp?.type ?? (meaning < 0 ? BY_PHYSICAL_TYPE[storedAs] : BY_CONVERTED_TYPE[meaning]);
  const element: Element = { name, children };
  if (storedAs === 'int32' || storedAs === 'int64')
    element.integers = { encoding: UNSIGNED_TYPES.includes(meaning) ? 'unsigned' : 'signed', scale };
  else if (type === 'DECIMAL') element.integers = { encoding: 'big-endian', scale };
  if (!storedAs || !type || repetition === REPEATED) return element;
  return { ...element, values: { type, storedAs, scale, factor: timestamp?.factor ?? (meaning === TIMESTAMP_MILLIS ? 1000 : 1) } };
}

/** Reads a LogicalType. Returns undefined unless it is a timestamp. */
function readTimestamp(reader: ThriftReader): Pick<ValueType, 'type' | 'factor'> | undefined {
  let timestamp: Pick<ValueType, 'type' | 'factor'> | undefined;
  for (const { id } of reader.fields()) {
    if (id !== LOGICAL_TIMESTAMP) continue;
    timestamp = { type: 'TIMESTAMP', factor: Number.NaN };
    for (const { id, isTrue } of reader.fields()) {
      if (id === TIMESTAMP.isUtc && isTrue) timestamp.type = 'TIMESTAMP WITH TIME ZONE';
      if (id === TIMESTAMP.unit) for (const { id: unit } of reader.fields()) timestamp.factor = UNIT_FACTORS[unit] ?? Number.NaN;
    }
  }
  return timestamp;
}
