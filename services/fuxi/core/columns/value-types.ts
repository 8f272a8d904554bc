/**
 * The rows of an earlier task reach `forEach` as JSON (read-values.ts), where dates and large numbers are text. The types of their columns travel
 * beside them, so that programs get the values that the table had.
 */

import { type ColumnType, parseType, typeSql } from '../../../base/column-type.ts';
import type { InstanceValues, JsonValue } from '../../contract.ts';

/** The SQL types of the values of `forEach`, by name. */
export type ValueTypes = Record<string, string>;

/** JSON or Python's standard library has no exact form of these. */
const UNSUPPORTED = ['BLOB', 'INTERVAL', 'TIME_NS', 'TIMESTAMP_NS'];

/** The part of the type that a query or a function can't get as a value of `forEach`, if there is one. */
export function unsupportedValueType(type: ColumnType): string | undefined {
  if (type.kind === 'list') return unsupportedValueType(type.item);
  if (type.kind === 'map') return typeSql(type.key) === 'VARCHAR' ? unsupportedValueType(type.value) : typeSql(type);
  if (type.kind === 'struct') return type.fields.map((field) => unsupportedValueType(field.type)).find(Boolean);
  return UNSUPPORTED.find((name) => name === typeSql(type));
}

/** Converts a value to the encoding of json-rows.ts, in which each scalar is text. */
export function encodeValue(value: JsonValue, type: ColumnType): JsonValue {
  if (value === null) return null;
  if (type.kind === 'list') return (value as JsonValue[]).map((item) => encodeValue(item, type.item));
  const fields = value as Record<string, JsonValue>;
  if (type.kind === 'map') return Object.entries(fields).map(([f0, item]) => ({ f0, f1: encodeValue(item, type.value) }));
  if (type.kind === 'struct')
    return Object.fromEntries(type.fields.map((field, i) => [`f${i}`, encodeValue(fields[field.name]!, field.type)]));
  const text = String(value);
  if (typeSql(type) === 'TIMESTAMP WITH TIME ZONE') return text.replace(/\+00$/, 'Z');
  if (type.kind !== 'decimal' || type.scale === 0) return text;
  const [whole, fraction = ''] = text.split('.');
  return `${whole}.${fraction.padEnd(type.scale, '0')}`;
}

/** For a command, which gets text: each number becomes a literal that shows its type, such as `1.0` for a DOUBLE and `3.10` for a DECIMAL(3,2). */
export const withTypedLiterals = (values: InstanceValues, types: ValueTypes): InstanceValues =>
  mapFields(values, (name) => parseType(types[name]!));

const mapFields = (fields: InstanceValues, typeOf: (name: string) => ColumnType): InstanceValues =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, withLiterals(value, typeOf(name))]));

function withLiterals(value: JsonValue, type: ColumnType): JsonValue {
  if (value === null) return null;
  if (Array.isArray(value)) return type.kind === 'list' ? value.map((item) => withLiterals(item, type.item)) : value;
  if (type.kind === 'map') return mapFields(value as InstanceValues, () => type.value);
  if (type.kind === 'struct') return mapFields(value as InstanceValues, (name) => type.fields.find((field) => field.name === name)!.type);
  // Text has all its digits already.
  if (typeof value !== 'number') return value;
  if (type.kind === 'decimal') return { $number: encodeValue(value, type) };
  const isWholeFloat = ['FLOAT', 'DOUBLE'].includes(typeSql(type)) && /^-?\d+$/.test(String(value));
  return isWholeFloat ? { $number: `${value}.0` } : value;
}
