import { ConnectionError } from '../contract.ts';

export interface TableName {
  schema: string | undefined;
  name: string;
}

const PART = '("(?:[^"\\0]|"")+"|[^."\\0]+)';
const TABLE_NAME = new RegExp(`^(?:${PART}\\.)?${PART}$`);

/** Names keep their case. A part that has a dot needs double quotes. */
export function parseTableName(text: string): TableName {
  const [, schema, name] = TABLE_NAME.exec(text) ?? [];
  if (name === undefined) throw new ConnectionError('Refused', `the table's name must be like orders or eu.orders, but is ${text}`);
  return { schema: schema && unquoted(schema), name: unquoted(name) };
}

const unquoted = (part: string): string => (part.startsWith('"') ? part.slice(1, -1).replaceAll('""', '"') : part);

export const tableSql = ({ schema, name }: TableName, quote: (name: string) => string): string =>
  schema === undefined ? quote(name) : `${quote(schema)}.${quote(name)}`;

export const backquoted = (name: string): string => `\`${name.replaceAll('`', '``')}\``;

/** A query as a table expression. It may end with a semicolon or a comment. */
export const subquerySql = (query: string): string => `(${query.trimEnd().replace(/;(\s*--[^\n'"]*)*$/, '')}\n) as source`;

/** Prefers the exact spelling, and otherwise ignores case, as DuckDB does. */
export const findColumn = <Column extends { name: string }>(columns: readonly Column[], name: string): Column | undefined =>
  columns.find((column) => column.name === name) ?? columns.find((column) => column.name.toLowerCase() === name.toLowerCase());
