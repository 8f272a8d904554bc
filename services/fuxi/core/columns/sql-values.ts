/** Substitutes an instance's values of `forEach` for the `$name` parameters of its query. */

import { type ColumnType, parseType, typeSql } from '../../../base/column-type.ts';
import { isLiteral, jsonNumber } from '../../../base/number-literals.ts';
import { quoted } from '../../../base/sql-quote.ts';
import { FuxiError, type InstanceValues, type JsonValue } from '../../contract.ts';
import type { ValueTypes } from './value-types.ts';

/** Matches the tokens in which `$` has no meaning, the start of a block comment, or a parameter with its `name`. */
const TOKENS = new RegExp(
  [
    String.raw`--[^\n\r]*`,
    String.raw`/\*`,
    String.raw`[eE]'(?:[^'\\]|\\.|'')*'`,
    `'[^']*'`,
    `"[^"]*"`,
    String.raw`\$(?<tag>[\p{L}_][\p{L}\p{N}_]*|)\$.*?\$\k<tag>\$`,
    String.raw`[\p{L}_][\p{L}\p{N}_$]*`,
    String.raw`\$(?<name>[\p{L}_][\p{L}\p{N}_]*)`,
  ].join('|'),
  'gsu',
);

/** Replaces each parameter such as `$rate` by its value, as a literal. Strings, names and comments stay as they are. Errors: InvalidJob. */
export function inlineValues(sql: string, values: InstanceValues | undefined, types?: ValueTypes): string {
  if (!values) return sql;
  const tokens = new RegExp(TOKENS);
  let [inlined, done] = ['', 0];
  for (let token = tokens.exec(sql); token; token = tokens.exec(sql)) {
    if (token[0] === '/*') tokens.lastIndex = commentEnd(sql, token.index);
    const name = token.groups!.name;
    if (name === undefined) continue;
    const key = keyNamed(name, values);
    const text = types ? typedLiteral(values[key]!, parseType(types[key]!)) : literal(values[key]!);
    inlined += `${sql.slice(done, token.index)}(${text})`;
    done = tokens.lastIndex;
  }
  return inlined + sql.slice(done);
}

/** Block comments nest. */
function commentEnd(sql: string, start: number): number {
  let depth = 0;
  for (const mark of sql.slice(start).matchAll(/\/\*|\*\//g)) {
    depth += mark[0] === '/*' ? 1 : -1;
    if (depth === 0) return start + mark.index + 2;
  }
  return sql.length;
}

function keyNamed(name: string, values: InstanceValues): string {
  const names = Object.keys(values);
  const found = names.includes(name) ? name : names.find((each) => each.toLowerCase() === name.toLowerCase());
  if (found === undefined) throw new FuxiError('InvalidJob', `the SQL uses $${name}, but "forEach" has only ${names.join(', ')}`);
  return found;
}

/** Text stays a plain literal, which DuckDB converts to the type that it is compared with. */
function typedLiteral(value: JsonValue, type: ColumnType): string {
  const name = typeSql(type);
  if (name === 'VARCHAR') return literal(value);
  const cast = (sql: string): string => `cast(${sql} as ${name})`;
  if (typeof value !== 'object' || value === null) return cast(literal(value === null ? null : String(value)));
  if (type.kind === 'list') return cast(`[${(value as JsonValue[]).map((item) => typedLiteral(item, type.item)).join(', ')}]`);
  const typeOf = (key: string): ColumnType =>
    type.kind === 'struct' ? type.fields.find((field) => field.name === key)!.type : (type as ColumnType & { kind: 'map' }).value;
  const fields = Object.entries(value).map(([key, field]) => `${quoted(key)}: ${typedLiteral(field, typeOf(key))}`);
  return cast(`${type.kind === 'map' ? 'map ' : ''}{${fields.join(', ')}}`);
}

function literal(value: JsonValue): string {
  if (isLiteral(value)) return jsonNumber(value);
  if (typeof value === 'string') return value.split('\0').map(quoted).join(' || chr(0) || ');
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(literal).join(', ')}]`;
  const fields = Object.entries(value).map(([key, field]) => `${quoted(key)}: ${literal(field)}`);
  return fields.length > 0 ? `{${fields.join(', ')}}` : 'map {}';
}
