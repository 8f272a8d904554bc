/**
 * A function's objects are stored as structs, which all have the same keys and types of numbers. Where they become JSON, in a published file or a
 * column of a SQL table, this undoes what the other rows have added: `{"size": 4}` must not become `{"size": 4.0, "email": null}`.
 */

import { type ColumnType, type TypedColumn, typeSql } from '../../../base/column-type.ts';
import { quoted, quotedName } from '../../../base/sql-quote.ts';

/** SQL for the column's values as JSON, or why they can't be restored. */
export type JsonForm = { sql: string } | { problem: string };

/** Undefined if a cast to JSON changes no value. */
export function jsonFormOf({ name, type }: TypedColumn): JsonForm | undefined {
  if (!isUneven(type)) return undefined;
  const key = ambiguousKey(type);
  if (key === undefined) return { sql: `cast(${jsonText(`cast(${quotedName(name)} as ${typeSql(type)})`, type, 0)} as JSON)` };
  const what = `the key ${quotedName(key)} of the column ${quotedName(name)} is null in some objects and missing in others`;
  return { problem: `${what}, which its JSON would not show; give each object that key, or return the objects as JSON text` };
}

const childrenOf = (type: ColumnType): ColumnType[] =>
  type.kind === 'list'
    ? [type.item]
    : type.kind === 'map'
      ? [type.value]
      : type.kind === 'struct'
        ? type.fields.map((each) => each.type)
        : [];

function isUneven(type: ColumnType): boolean {
  if (type.kind === 'scalar') return type.hasIntegers === true;
  return (type.kind === 'struct' && type.fields.some(({ isMissing }) => isMissing)) || childrenOf(type).some(isUneven);
}

function ambiguousKey(type: ColumnType): string | undefined {
  const own = type.kind === 'struct' ? type.fields.find(({ isMissing, hasNull }) => isMissing && hasNull) : undefined;
  return (
    own?.name ??
    childrenOf(type)
      .map(ambiguousKey)
      .find((key) => key !== undefined)
  );
}

/** SQL for the JSON text of a value, which is null if the value is. */
function jsonText(value: string, type: ColumnType, depth: number): string {
  const item = `item${depth}`;
  const orNull = (inner: string, innerType: ColumnType): string => `coalesce(${jsonText(inner, innerType, depth + 1)}, 'null')`;
  const enclosed = ([open, close]: string, parts: string): string =>
    `case when ${value} is not null then '${open}' || coalesce(array_to_string(${parts}, ','), '') || '${close}' end`;
  const plain = `(cast(to_json(${value}) as VARCHAR) || '')`;
  if (!isUneven(type)) return plain;
  if (type.kind === 'list') return enclosed('[]', `list_transform(${value}, lambda ${item}: ${orNull(item, type.item)})`);
  if (type.kind === 'map') {
    const key = `cast(to_json(cast(struct_extract(${item}, 'key') as VARCHAR)) as VARCHAR)`;
    const entry = `${key} || ':' || ${orNull(`struct_extract(${item}, 'value')`, type.value)}`;
    return enclosed('{}', `list_transform(map_entries(${value}), lambda ${item}: ${entry})`);
  }
  if (type.kind !== 'struct') return `regexp_replace(${plain}, '^(-?[1-9][0-9]*|0)\\.0$', '\\1')`;
  // `array_to_string` skips the entries that are null.
  const entries = type.fields.map((field) => {
    const inner = `struct_extract(${value}, ${quoted(field.name)})`;
    return `${quoted(`${JSON.stringify(field.name)}:`)} || ${field.isMissing ? jsonText(inner, field.type, depth + 1) : orNull(inner, field.type)}`;
  });
  return enclosed('{}', `[${entries.join(', ')}]`);
}
