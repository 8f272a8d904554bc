/**
 * DuckDB gets each table of a query as a temporary view with one name, and knows no schemas. So a query is edited where it names a table with a schema or a past
 * state, and where it names a column with a schema, as in `sales.orders.id`.
 */
import type { Edit } from './edited-sql.ts';
import type { Token } from './sql-tokens.ts';
import { catalogueName, partsOf } from './table-name.ts';
import { is, type Refuse } from './token-reader.ts';

/** Where a query names a table. */
export interface TableReference {
  /** The places of its first and last token. */
  first: number;
  last: number;
  /** Its name in the catalogue. */
  table: string;
  /** The name of its view. */
  view: string;
  hasAlias: boolean;
}

/** No alias can follow a table behind these words. */
const WITHOUT_ALIAS = ['table', 'describe', 'desc', 'show', 'summarize'];

const quotedName = (name: string): string => `"${name.replaceAll('"', '""')}"`;

export const replace = (first: Token, last: Token, name: string): Edit => ({ start: first.start, end: last.end, text: quotedName(name) });

/** The place of the bracket that closes the one at `open`. */
export function closing(tokens: readonly Token[], open: number): number {
  for (let at = open, depth = 0; at < tokens.length; at++) {
    depth += Number(is(tokens[at], '(')) - Number(is(tokens[at], ')'));
    if (depth === 0) return at;
  }
  return -1;
}

/**
 * A table without an alias gets its name without the schema as one. Where something else has that name too, `sales.orders.id` must not find the other. Then the alias
 * has the schema in it.
 * @param aliases those that the query gives, in lower case
 */
export function renameTables(
  tokens: readonly Token[],
  tables: readonly TableReference[],
  aliases: ReadonlySet<string>,
  refuse: Refuse,
): Edit[] {
  const plain = tables.filter(({ hasAlias }) => !hasAlias);
  const columns = columnsIn(tokens, tables).filter(({ name }) => plain.some(({ table }) => shortName(table) === name));
  const aliasOf = (table: string): string => {
    const name = shortName(table);
    if (!aliases.has(name) && plain.every((other) => other.table === table || shortName(other.table) !== name)) return name;
    const own = columns.filter((column) => column.name === name);
    const short = own.find((column) => column.table === undefined);
    if (!short) return `${partsOf(table).schema}.${name}`;
    if (own.every((column) => column.table === undefined)) return name;
    return refuse(`several tables are called ${name} here: give each of them an alias`, tokens[short.last]);
  };
  const ofTables = tables.flatMap(({ first, last, table, view, hasAlias }): Edit[] => {
    const alias = hasAlias || WITHOUT_ALIAS.some((word) => is(tokens[first - 1], word)) ? view : aliasOf(table);
    if (first === last && alias === view && tokens[first]!.value.toLowerCase() === view) return [];
    const edit = replace(tokens[first]!, tokens[last]!, view);
    return [alias === view ? edit : { ...edit, text: `${edit.text} ${quotedName(alias)}` }];
  });
  const ofColumns = columns.flatMap(({ first, last, table }) =>
    table !== undefined && plain.some((each) => each.table === table) ? [replace(tokens[first]!, tokens[last]!, aliasOf(table))] : [],
  );
  return [...ofTables, ...ofColumns];
}

const shortName = (table: string): string => partsOf(table).table;

/** What can name a table in front of a column. */
interface Prefix {
  first: number;
  last: number;
  name: string;
  /** In the catalogue, if it has a schema. */
  table?: string;
}

function columnsIn(tokens: readonly Token[], tables: readonly TableReference[]): Prefix[] {
  return tokens.flatMap((token, last): Prefix[] => {
    if (!is(tokens[last + 1], '.') || tables.some((table) => table.first <= last && last <= table.last)) return [];
    const name = token.value.toLowerCase();
    if (!is(tokens[last - 1], '.')) return [{ first: last, last, name }];
    const table = catalogueName(`${tokens[last - 2]?.value.toLowerCase()}.${name}`);
    return [{ first: is(tokens[last - 3], '.') ? last - 4 : last - 2, last, name, table }];
  });
}

/** DuckDB's parser refuses `sales.orders.*`. @returns a text of the same length that it takes, with a column in the place of each such star */
export function withoutStars(sql: string, tokens: readonly Token[]): string {
  const stars = tokens.filter((token, i) => is(token, '*') && is(tokens[i - 1], '.') && is(tokens[i - 3], '.'));
  return stars.reduce((text, { start, end }) => `${text.slice(0, start)}_${text.slice(end)}`, sql);
}
