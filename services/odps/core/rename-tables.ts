/**
 * DuckDB sees each table of a query as a temporary view with an unqualified name. So the query is rewritten wherever it references a table with a
 * schema or a past version, or a column with a schema, as in `sales.orders.id`.
 */
import { quotedName } from '../../base/sql-quote.ts';
import type { Edit } from './edited-sql.ts';
import type { Token } from './sql-tokens.ts';
import { catalogueName, splitTableName } from './table-name.ts';
import { is, type Refuse } from './token-reader.ts';

export interface TableReference {
  /** Indexes of the reference's first and last token. */
  first: number;
  last: number;
  /** The table's catalogue name. */
  table: string;
  /** The name of the temporary view. */
  view: string;
  hasAlias: boolean;
}

/** After these keywords, a table can't take an alias. */
const WITHOUT_ALIAS = ['table', 'describe', 'desc', 'show', 'summarize'];

export const replaceWithName = (first: Token, last: Token, name: string): Edit => ({
  start: first.start,
  end: last.end,
  text: quotedName(name),
});

/** Index of the parenthesis that closes the one at `open`, or -1. */
export function closingParenthesis(tokens: readonly Token[], open: number): number {
  for (let at = open, depth = 0; at < tokens.length; at++) {
    depth += Number(is(tokens[at], '(')) - Number(is(tokens[at], ')'));
    if (depth === 0) return at;
  }
  return -1;
}

/**
 * Returns the edits that replace table references with views. A table without an alias gets its unqualified name as one, or, if that is taken, its
 * name with the schema, so that `sales.orders.id` finds the right table. `aliases`: the query's own aliases, in lowercase.
 */
export function renameTables(
  tokens: readonly Token[],
  tables: readonly TableReference[],
  aliases: ReadonlySet<string>,
  refuse: Refuse,
): Edit[] {
  const unaliased = tables.filter(({ hasAlias }) => !hasAlias);
  const columns = qualifiersIn(tokens, tables).filter(({ name }) => unaliased.some(({ table }) => shortName(table) === name));
  const aliasOf = (table: string): string => {
    const name = shortName(table);
    if (!aliases.has(name) && unaliased.every((other) => other.table === table || shortName(other.table) !== name)) return name;
    const qualifiers = columns.filter((column) => column.name === name);
    const withoutSchema = qualifiers.find((column) => column.table === undefined);
    if (!withoutSchema) return `${splitTableName(table).schema}.${name}`;
    if (qualifiers.every((column) => column.table === undefined)) return name;
    return refuse(`several tables are called ${name} here: give each of them an alias`, tokens[withoutSchema.last]);
  };
  const tableEdits = tables.flatMap(({ first, last, table, view, hasAlias }): Edit[] => {
    const alias = hasAlias || WITHOUT_ALIAS.some((word) => is(tokens[first - 1], word)) ? view : aliasOf(table);
    if (first === last && alias === view && tokens[first]!.value.toLowerCase() === view) return [];
    const edit = replaceWithName(tokens[first]!, tokens[last]!, view);
    return [alias === view ? edit : { ...edit, text: `${edit.text} ${quotedName(alias)}` }];
  });
  const columnEdits = columns.flatMap(({ first, last, table }) =>
    table !== undefined && unaliased.some((each) => each.table === table)
      ? [replaceWithName(tokens[first]!, tokens[last]!, aliasOf(table))]
      : [],
  );
  return [...tableEdits, ...columnEdits];
}

const shortName = (table: string): string => splitTableName(table).table;

/** A possible table qualifier in front of a column. */
interface Qualifier {
  first: number;
  last: number;
  name: string;
  /** The catalogue name, if the qualifier includes a schema. */
  table?: string;
}

function qualifiersIn(tokens: readonly Token[], tables: readonly TableReference[]): Qualifier[] {
  return tokens.flatMap((token, last): Qualifier[] => {
    if (!is(tokens[last + 1], '.') || tables.some((table) => table.first <= last && last <= table.last)) return [];
    const name = token.value.toLowerCase();
    if (!is(tokens[last - 1], '.')) return [{ first: last, last, name }];
    const table = catalogueName(`${tokens[last - 2]?.value.toLowerCase()}.${name}`);
    return [{ first: is(tokens[last - 3], '.') ? last - 4 : last - 2, last, name, table }];
  });
}

/** DuckDB's parser rejects `sales.orders.*`. @returns parsable SQL of the same length, with each such star replaced by a column */
export function withoutStars(sql: string, tokens: readonly Token[]): string {
  const stars = tokens.filter((token, i) => is(token, '*') && is(tokens[i - 1], '.') && is(tokens[i - 3], '.'));
  return stars.reduce((text, { start, end }) => `${text.slice(0, start)}_${text.slice(end)}`, sql);
}
