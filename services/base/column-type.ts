/** DuckDB's column types as trees. */
import { quoted, quotedName } from './sql-quote.ts';

/** The programs that call Python and TypeScript functions read and write these as JSON. */
export type ColumnType =
  /** No value has shown the type yet, as in a column of nulls or the items of empty lists. */
  | { kind: 'null' }
  /** Only empty dictionaries or objects. They are stored as the text `{}`, which can be cast to any struct or map. */
  | { kind: 'empty' }
  /**
   * `hasIntegers`: a DOUBLE inside a list, struct or map, some of whose values were integers.
   * `standsFor`: a VARCHAR in the place of this type, which would round the nanoseconds of its values.
   */
  | { kind: 'scalar'; name: string; hasIntegers?: true; standsFor?: string }
  | { kind: 'decimal'; width: number; scale: number }
  | { kind: 'enum'; values: string[] }
  | { kind: 'list'; item: ColumnType; size?: number }
  | { kind: 'struct'; fields: StructField[] }
  | { kind: 'map'; key: ColumnType; value: ColumnType }
  | { kind: 'union'; members: TypedColumn[] };

export interface TypedColumn {
  name: string;
  type: ColumnType;
}

/** A struct has null for a key that an object lacked. A function's result says which nulls are real, so that JSON gets the objects as they were. */
export interface StructField extends TypedColumn {
  isMissing?: true;
  hasNull?: true;
}

export const DECIMAL_WIDTH_MAX = 38;
export const scalar = (name: string): ColumnType => ({ kind: 'scalar', name });
export const TEXT = scalar('VARCHAR');

/** Parses a type as DuckDB prints it. A type that has no kind of its own, such as a variant, is a scalar. */
export function parseType(text: string): ColumnType {
  const list = /^(.*)\[(\d*)\]$/s.exec(text);
  if (list) return { kind: 'list', item: parseType(list[1]!), ...(list[2] ? { size: Number(list[2]) } : {}) };
  const [, name, inside = ''] = /^(DECIMAL|ENUM|STRUCT|MAP|UNION)\((.*)\)$/s.exec(text) ?? [];
  const parts = splitArguments(inside);
  if (name === 'DECIMAL') return { kind: 'decimal', width: Number(parts[0]), scale: Number(parts[1] ?? 0) };
  if (name === 'ENUM') return { kind: 'enum', values: parts.map(unquoted) };
  if (name === 'MAP') return { kind: 'map', key: parseType(parts[0]!), value: parseType(parts[1]!) };
  if (name !== 'STRUCT' && name !== 'UNION') return text === '"NULL"' ? { kind: 'null' } : scalar(text);
  const fields = parts.map((part) => (/^TIME(STAMP)? WITH /.test(part) ? null : /^("(?:[^"]|"")*"|[^\s"(]+) (.+)$/s.exec(part)));
  if (fields.includes(null)) return scalar(text); // The fields of `row(1, 2)` have no names.
  const named = fields.map((field) => ({ name: unquoted(field![1]!), type: parseType(field![2]!) }));
  return name === 'UNION' ? { kind: 'union', members: named } : { kind: 'struct', fields: named };
}

function splitArguments(text: string): string[] {
  const parts = [''];
  let depth = 0;
  for (const [token] of text.matchAll(/"[^"]*"|'[^']*'|[(),]|[^"'(),]+/g)) {
    depth += token === '(' ? 1 : token === ')' ? -1 : 0;
    if (token === ',' && depth === 0) parts.push('');
    else parts[parts.length - 1] += token;
  }
  return parts.map((part) => part.trim());
}

const unquoted = (text: string): string => (/^["']/.test(text) ? text.slice(1, -1).replaceAll(text[0]!.repeat(2), text[0]!) : text);

/** The type in SQL. An unknown type becomes text. */
export function typeSql(type: ColumnType): string {
  switch (type.kind) {
    case 'null':
      return 'VARCHAR';
    case 'empty':
      return 'MAP(VARCHAR, VARCHAR)';
    case 'scalar':
      return type.name;
    case 'decimal':
      return `DECIMAL(${type.width},${type.scale})`;
    case 'enum':
      return `ENUM(${type.values.map(quoted).join(', ')})`;
    case 'list':
      return `${typeSql(type.item)}[${type.size ?? ''}]`;
    case 'struct':
      return `STRUCT(${fieldsSql(type.fields)})`;
    case 'union':
      return `UNION(${fieldsSql(type.members)})`;
    case 'map':
      return `MAP(${typeSql(type.key)}, ${typeSql(type.value)})`;
  }
}

const fieldsSql = (fields: readonly TypedColumn[]): string =>
  fields.map(({ name, type }) => `${quotedName(name)} ${typeSql(type)}`).join(', ');

/** Replaces every type that is not a list, struct or map. Lists lose their fixed size. */
export function mapLeaves(type: ColumnType, change: (leaf: ColumnType) => ColumnType): ColumnType {
  if (type.kind === 'list') return { kind: 'list', item: mapLeaves(type.item, change) };
  if (type.kind === 'map') return { kind: 'map', key: mapLeaves(type.key, change), value: mapLeaves(type.value, change) };
  if (type.kind !== 'struct') return change(type);
  return { kind: 'struct', fields: type.fields.map((field) => ({ name: field.name, type: mapLeaves(field.type, change) })) };
}

export function leavesOf(type: ColumnType): ColumnType[] {
  if (type.kind === 'list') return leavesOf(type.item);
  if (type.kind === 'map') return [type.key, type.value].flatMap(leavesOf);
  return type.kind === 'struct' ? type.fields.flatMap((field) => leavesOf(field.type)) : [type];
}
