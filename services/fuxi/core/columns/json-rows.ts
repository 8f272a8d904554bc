/**
 * The SQL that converts rows to and from the JSON lines of a TypeScript function. Every value is text, so that no number is rounded. A row or struct
 * has the keys `f0`, `f1` and so on, and a map is a list of such pairs, so that no name or key needs escaping and their order is kept.
 */

import { type ColumnType, type TypedColumn, typeSql } from '../../../base/column-type.ts';
import { quoted, quotedName } from '../../../base/sql-quote.ts';

/** @param rows a table expression */
export const encodedRowsSql = (rows: string, columns: readonly TypedColumn[]): string =>
  `select ${columns.map(({ name, type }, i) => `${encode(`input_row.${quotedName(name)}`, type, 0)} as f${i}`).join(', ')} from ${rows} as input_row`;

export function decodedRowsSql(path: string, columns: readonly TypedColumn[], lineBytesMax: number): string {
  const values = columns.map(({ name, type }, i) => `cast(${decode(`line.f${i}`, type, 0)} as ${typeSql(type)}) as ${quotedName(name)}`);
  const types = columns.map(({ type }, i) => `f${i}: ${quoted(encodedType(type))}`);
  const options = `format = 'newline_delimited', hive_partitioning = false, maximum_object_size = ${lineBytesMax}`;
  return `select ${values.join(', ')} from read_json(${quoted(path)}, columns = {${types.join(', ')}}, ${options}) as line`;
}

function encodedType(type: ColumnType): string {
  if (type.kind === 'list') return `${encodedType(type.item)}[]`;
  if (type.kind === 'map') return `STRUCT(f0 ${encodedType(type.key)}, f1 ${encodedType(type.value)})[]`;
  return type.kind === 'struct' ? `STRUCT(${type.fields.map((field, i) => `f${i} ${encodedType(field.type)}`).join(', ')})` : 'VARCHAR';
}

const structOrNull = (value: string, fields: readonly string[]): string => `case when ${value} is not null then {${fields.join(', ')}} end`;
const fieldOf = (value: string, name: string): string => `struct_extract(${value}, ${quoted(name)})`;

function encode(value: string, type: ColumnType, depth: number): string {
  const item = `item${depth}`;
  if (type.kind === 'list') return `list_transform(${value}, lambda ${item}: ${encode(item, type.item, depth + 1)})`;
  if (type.kind === 'map') {
    const entry = `{f0: ${encode(fieldOf(item, 'key'), type.key, depth + 1)}, f1: ${encode(fieldOf(item, 'value'), type.value, depth + 1)}}`;
    return `list_transform(map_entries(${value}), lambda ${item}: ${entry})`;
  }
  if (type.kind === 'struct') {
    const fields = type.fields.map((field, i) => `f${i}: ${encode(fieldOf(value, field.name), field.type, depth)}`);
    return structOrNull(value, fields);
  }
  const name = typeSql(type);
  if (name === 'BLOB') return `to_base64(${value})`;
  // The shortest text of a FLOAT would be another number as a double.
  if (name === 'FLOAT') return `cast(cast(${value} as DOUBLE) as VARCHAR)`;
  // A cast to VARCHAR alone would keep the type JSON in some cases, and the value would not be quoted.
  const text = `(cast(${value} as VARCHAR) || '')`;
  if (name !== 'TIMESTAMP WITH TIME ZONE') return text;
  return `case when isfinite(${value}) then cast(make_timestamp(epoch_us(${value})) as VARCHAR) || 'Z' else ${text} end`;
}

/** Restores the structure. The caller casts the texts in it. */
function decode(value: string, type: ColumnType, depth: number): string {
  const item = `item${depth}`;
  if (type.kind === 'list') return `list_transform(${value}, lambda ${item}: ${decode(item, type.item, depth + 1)})`;
  if (type.kind === 'map') {
    const entry = `{key: ${decode(fieldOf(item, 'f0'), type.key, depth + 1)}, value: ${decode(fieldOf(item, 'f1'), type.value, depth + 1)}}`;
    return `map_from_entries(list_transform(${value}, lambda ${item}: ${entry}))`;
  }
  if (type.kind === 'struct') {
    const fields = type.fields.map((field, i) => `${quotedName(field.name)}: ${decode(fieldOf(value, `f${i}`), field.type, depth)}`);
    return structOrNull(value, fields);
  }
  return typeSql(type) === 'BLOB' ? `from_base64(${value})` : value;
}
