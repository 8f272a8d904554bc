/**
 * Finds the type of a column of JavaScript values, and encodes them for DuckDB (see json-rows.ts). The `hint` is the column's type in earlier rows or
 * in the input. It is kept if all values fit it.
 */
import { INTEGER_BITS } from './decode.mjs';
import { Refusal } from './failures.mjs';

export const NULL = { kind: 'null' };
/** The valid texts of the types that are stored as text, by type. The runner supplies them. */
export const textPatterns = new Map();

const HUGE_INTEGER_LIMIT = 10n ** 38n;
const scalar = (name) => ({ kind: 'scalar', name });
export const unsupported = (column, what) => new Refusal(`the column "${column}" has ${what}`);

/** @returns the `type`, and the `encoded` values. The values are snapshots (writer.mjs). */
export function encodeColumn(values, hint, column) {
  const present = values.filter((value) => value !== null);
  if (present.length === 0) return { type: hint, encoded: values };
  const kinds = new Set(present.map(kindOf));
  const isOnly = (...allowed) => [...kinds].every((kind) => allowed.includes(kind));
  if (isOnly('array')) return encodeLists(values, present, hint, column);
  if (isOnly('object') && hint.kind !== 'map') return encodeStructs(values, present, hint, column);
  if (isOnly('Map', 'object') && (kinds.has('Map') || hint.kind === 'map')) return encodeMaps(values, present, hint, column);
  // Numbers alone don't make a decimal: whether a calculation's result fits would differ from batch to batch.
  const isKept = (hint.kind !== 'decimal' || kinds.has('string')) && present.every(fitTest(hint));
  const type = isKept ? hint : inferType(present, kinds, isOnly, column);
  const isFloat = type.name === 'DOUBLE' || type.name === 'FLOAT';
  return {
    type,
    encoded: values.map((value) => (value === null ? null : isFloat && Object.is(value, -0) ? '-0.0' : textOf(value, column))),
  };
}

function kindOf(value) {
  if (typeof value !== 'object') return typeof value;
  if (Array.isArray(value)) return 'array';
  return value instanceof Date ? 'Date' : value instanceof Map ? 'Map' : value instanceof Uint8Array ? 'Buffer' : 'object';
}

function textOf(value, column) {
  if (typeof value === 'string' && !value.isWellFormed())
    throw unsupported(column, 'a string with half a surrogate pair; use toWellFormed()');
  if (typeof value !== 'object') return String(value);
  if (!(value instanceof Date)) return value.toString('base64');
  if (!(value.getUTCFullYear() > 0)) throw unsupported(column, 'a Date that is invalid or before the year 1; replace it with null');
  return value.toISOString().replace(/^\+/, '');
}

const isInteger = (value) => typeof value === 'bigint' || Number.isSafeInteger(value);
const isDouble = (value) => typeof value === 'number' || (typeof value === 'bigint' && Number.isSafeInteger(Number(value)));

function inferType(values, kinds, isOnly, column) {
  if (isOnly('number', 'bigint')) {
    const name = ['BIGINT', 'HUGEINT', 'BIGNUM', 'DOUBLE'].find((each) => values.every(fitTest(scalar(each))));
    if (!name) throw unsupported(column, 'both fractions and bigints that a number would round; convert them to one type');
    return scalar(name);
  }
  if (kinds.size > 1) throw unsupported(column, `values of the types ${[...kinds].sort().join(' and ')}; convert them to one type`);
  return scalar({ string: 'VARCHAR', boolean: 'BOOLEAN', Buffer: 'BLOB', Date: 'TIMESTAMP WITH TIME ZONE' }[[...kinds][0]]);
}

const DAY = String.raw`(\d{4,7})-(\d\d)-(\d\d)(?: \(BC\))?`;
const timePattern = (digits) => String.raw`(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d{0,${digits}}0*)?)?`;

function matches(pattern) {
  const expression = new RegExp(`^(?:${pattern})$`);
  return (value) => typeof value === 'string' && expression.test(value);
}

/** Tests for a date, followed by `rest`. */
function isDateWith(rest) {
  const expression = new RegExp(`^${DAY}${rest}$`);
  return (value) => {
    if (value === 'infinity' || value === '-infinity') return true;
    const [, year, month, day] = (typeof value === 'string' && expression.exec(value)) || [];
    // The calendar repeats every 400 years, and 1 BC is the year 0.
    const cycleYear = 2000 + ((year !== undefined && value.includes('BC') ? 1 - year : year) % 400);
    return year !== undefined && new Date(Date.UTC(cycleYear, month - 1, day)).getUTCMonth() === month - 1;
  };
}

function isJson(value) {
  try {
    return typeof value === 'string' && JSON.parse(value) !== undefined;
  } catch {
    return false;
  }
}

const isZonedText = isDateWith(String.raw`[T ]${timePattern(6)}(?:Z|[+-]\d\d(?::\d\d)?)`);
const FIT_TESTS = {
  VARCHAR: (value) => typeof value === 'string',
  BOOLEAN: (value) => typeof value === 'boolean',
  BLOB: (value) => value instanceof Uint8Array,
  BIGNUM: isInteger,
  DOUBLE: isDouble,
  FLOAT: (value) => typeof value === 'number' && Object.is(Math.fround(value), value),
  JSON: isJson,
  UUID: matches('[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}'),
  DATE: isDateWith(''),
  TIME: matches(`${timePattern(6)}|24:00:00`),
  TIME_NS: matches(`${timePattern(9)}|24:00:00`),
  TIMESTAMP_S: isDateWith(`[T ]${timePattern(0)}`),
  TIMESTAMP_MS: isDateWith(`[T ]${timePattern(3)}`),
  TIMESTAMP: isDateWith(`[T ]${timePattern(6)}`),
  TIMESTAMP_NS: isDateWith(`[T ]${timePattern(9)}`),
  'TIMESTAMP WITH TIME ZONE': (value) => value instanceof Date || isZonedText(value),
};

function fitTest(type) {
  if (type.kind === 'enum') return Set.prototype.has.bind(new Set(type.values));
  if (type.kind === 'decimal') {
    const isDecimal = matches(String.raw`-?(?=\.?\d)0*\d{0,${type.width - type.scale}}(?:\.\d{0,${type.scale}}0*)?`);
    return (value) => typeof value !== 'object' && isDecimal(String(value));
  }
  const bits = INTEGER_BITS[type.name];
  if (!bits) return FIT_TESTS[type.name] ?? (textPatterns.has(type.name) ? matches(textPatterns.get(type.name)) : () => false);
  const isSigned = !type.name.startsWith('U');
  const limit = type.name === 'HUGEINT' ? HUGE_INTEGER_LIMIT : 1n << BigInt(isSigned ? bits - 1 : bits);
  const min = !isSigned ? 0n : bits === 128 ? 1n - limit : -limit;
  return (value) => isInteger(value) && value >= min && value < limit;
}

/** Cuts the flattened `items` into one array for each value. */
function regroup(values, items, lengthOf) {
  let end = 0;
  return values.map((value) => {
    if (value === null) return null;
    const start = end;
    end += lengthOf(value);
    return items.slice(start, end);
  });
}

/** Encodes the values inside lists, structs or maps. A whole number there is an integer in JSON (see json-documents.ts). */
function encodeInner(values, hint, column) {
  const { type, encoded } = encodeColumn(values, hint, column);
  return { type: type.name === 'DOUBLE' && values.some(isInteger) ? { ...type, hasIntegers: true } : type, encoded };
}

function encodeLists(values, present, hint, column) {
  const items = encodeInner(present.flat(), hint.item ?? NULL, column);
  const size = present.every((list) => list.length === hint.size) ? { size: hint.size } : {};
  return { type: { kind: 'list', item: items.type, ...size }, encoded: regroup(values, items.encoded, (list) => list.length) };
}

function encodeMaps(values, present, hint, column) {
  const entriesOf = (map) => (map instanceof Map ? [...map] : Object.entries(map));
  const entries = present.flatMap(entriesOf);
  if (entries.some(([key]) => key === null)) throw unsupported(column, 'a Map with the key null; remove that entry');
  const [keys, items] = [hint.key, hint.value].map((partHint = NULL, i) => {
    const part = entries.map((entry) => entry[i]);
    return encodeInner(part, partHint, column);
  });
  const encoded = keys.encoded.map((f0, i) => ({ f0, f1: items.encoded[i] }));
  return { type: { kind: 'map', key: keys.type, value: items.type }, encoded: regroup(values, encoded, (map) => entriesOf(map).length) };
}

function encodeStructs(values, present, hint, column) {
  const hints = new Map((hint.fields ?? []).map(({ name, type }) => [name, type]));
  const keys = keysOf(present);
  if (keys.length === 0 && hints.size === 0) return { type: { kind: 'empty' }, encoded: values.map((value) => value && '{}') };
  const hintOf = (name) => hints.get(name) ?? NULL;
  const { type, encoded } = encodeFields(values, keys.length > 0 ? keys : [...hints.keys()], hintOf, column);
  for (const field of type.fields) {
    const earlier = hint.fields?.find(({ name }) => name === field.name);
    if (earlier?.isMissing || present.some((object) => !Object.hasOwn(object, field.name))) field.isMissing = true;
    if (earlier?.hasNull || present.some((object) => object[field.name] === null)) field.hasNull = true;
  }
  return { type, encoded };
}

export function keysOf(objects) {
  const keys = new Set();
  for (const object of objects) for (const key in object) keys.add(key);
  return [...keys];
}

/** Encodes objects as structs with these fields. Without `column`, they are rows and the fields are their columns. */
export function encodeFields(objects, names, hintOf, column) {
  const lowercase = names.map((name) => name.toLowerCase());
  const invalid = names.find((name, i) => name === '' || lowercase.indexOf(lowercase[i]) < i);
  if (invalid !== undefined)
    throw unsupported(
      column ?? invalid,
      `the name "${invalid}", but SQL needs names that are not empty and differ in more than case; rename it`,
    );
  const encoded = objects.map((object) => object && {});
  const fields = names.map((name, i) => {
    const values = objects.map((object) => (object && Object.hasOwn(object, name) ? object[name] : null));
    const field = (column === undefined ? encodeColumn : encodeInner)(values, hintOf(name), column ?? name);
    const key = `f${i}`;
    for (let row = 0; row < encoded.length; row++) if (encoded[row]) encoded[row][key] = field.encoded[row];
    return { name, type: field.type };
  });
  return { type: { kind: 'struct', fields }, encoded };
}
