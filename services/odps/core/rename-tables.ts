/**
 * DuckDB gets each table of a query as a temporary view with one name. So a query is edited where it names a table in another way: with a schema, with a past state,
 * or by a function that reads files.
 */
import type { Edit } from './edited-sql.ts';
import type { Token } from './sql-tokens.ts';
import { catalogueName } from './table-name.ts';
import { is } from './token-reader.ts';

/** Where a query names a table. */
export interface TableReference {
  /** The place of its first token. */
  first: number;
  /** Database, schema and table, as far as they are written. */
  parts: string[];
  hasAlias: boolean;
}

/** No alias can follow a table behind these words. */
const WITHOUT_ALIAS = ['table', 'describe', 'desc', 'show', 'summarize'];

const quotedName = (name: string): string => `"${name.replaceAll('"', '""')}"`;

export const lastToken = ({ first, parts }: TableReference): number => first + 2 * (parts.length - 1);

/** Gives a table another name. Its columns are still found by the name that it had. */
export function rename(tokens: readonly Token[], table: TableReference, name: string): Edit {
  const { first, parts, hasAlias } = table;
  const needsAlias = !hasAlias && !WITHOUT_ALIAS.some((word) => is(tokens[first - 1], word));
  const text = quotedName(name) + (needsAlias ? ` ${quotedName(parts.at(-1)!)}` : '');
  return { start: tokens[first]!.start, end: tokens[lastToken(table)]!.end, text };
}

export const replace = (first: Token, last: Token, name: string): Edit => ({ start: first.start, end: last.end, text: quotedName(name) });

/** The place of the bracket that closes the one at `open`. */
export function closing(tokens: readonly Token[], open: number): number {
  let depth = 0;
  return tokens.findIndex((token, i) => i >= open && (depth += Number(is(token, '(')) - Number(is(token, ')'))) === 0);
}

/** Makes `orders.id` of `sales.orders.id`. @param tables the names in the catalogue of those that the query reads @param taken other edits */
export function shortenColumns(tokens: readonly Token[], tables: ReadonlySet<string>, taken: readonly Edit[]): Edit[] {
  return tokens.flatMap((token, i): Edit[] => {
    if (!is(tokens[i + 1], '.') || !is(tokens[i + 3], '.')) return [];
    if (!tables.has(catalogueName(`${token.value}.${tokens[i + 2]!.value}`.toLowerCase()))) return [];
    const [start, end] = [(is(tokens[i - 1], '.') ? tokens[i - 2]! : token).start, tokens[i + 1]!.end];
    return taken.some((edit) => edit.start < end && start < edit.end) ? [] : [{ start, end, text: '' }];
  });
}

/** DuckDB's parser refuses `sales.orders.*`. These edits put blanks in the place of the schema. */
export function shortenStars(tokens: readonly Token[]): Edit[] {
  return tokens.flatMap((token, i): Edit[] => {
    if (!is(token, '*') || !is(tokens[i - 1], '.') || !is(tokens[i - 3], '.') || i < 4) return [];
    const [start, end] = [(i >= 6 && is(tokens[i - 5], '.') ? tokens[i - 6]! : tokens[i - 4]!).start, tokens[i - 3]!.end];
    return [{ start, end, text: ' '.repeat(end - start) }];
  });
}
