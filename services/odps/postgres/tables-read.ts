/** Finds a query's tables from its tokens. DuckDB's parser can't be used, because it rejects many `pg_catalog` queries that clients send. */
import { READERS } from '../core/read-file-options.ts';
import { closingParenthesis } from '../core/rename-tables.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is, isDistinctFrom } from '../core/token-reader.ts';

/** A table, a path, or a function that reads files. */
export interface TableUse {
  readonly schema?: string | undefined;
  readonly name: string;
}

/** Parser state within one pair of brackets. */
interface Scope {
  /** Whether the brackets hold a query. If not, a `from` in them belongs to a function such as `extract`. */
  isQuery: boolean;
  isInFrom: boolean;
}

const WORDS_ENDING_FROM = new Set(
  'select values with where group having window qualify order limit offset union intersect except'.split(' '),
);
const BEFORE_TABLE = new Set(['lateral', 'only']);

/** Lists the tables that a query reads, except CTEs and functions that only generate rows. */
export function tablesRead(tokens: readonly Token[]): TableUse[] {
  const tables: TableUse[] = [];
  const scopes: Scope[] = [{ isQuery: true, isInFrom: false }];
  let expectsTable = false;
  for (const [at, token] of tokens.entries()) {
    const scope = scopes.at(-1)!;
    const previous = tokens[at - 1];
    const word = token.kind === 'word' && !is(previous, '.') && !is(previous, 'as') ? token.value : '';
    const isTable: boolean = expectsTable;
    expectsTable = false;
    if (is(token, '(') || is(token, '[')) {
      scopes.push({ isQuery: is(tokens[at + 1], 'from'), isInFrom: isTable });
      expectsTable = isTable;
    } else if (is(token, ')') || is(token, ']')) {
      if (scopes.length > 1) scopes.pop();
    } else if (word === 'from') {
      expectsTable = scope.isQuery && !isDistinctFrom(tokens, at);
      scope.isInFrom ||= expectsTable;
    } else if (WORDS_ENDING_FROM.has(word) && !is(tokens[at + 1], 'ordinality')) {
      scope.isQuery ||= word === 'select' || word === 'with';
      scope.isInFrom = false;
    } else if (word === 'join' || is(token, ',')) expectsTable = scope.isInFrom;
    else if (BEFORE_TABLE.has(word)) expectsTable = isTable;
    else if (isTable) tables.push(...tableAt(tokens, at));
  }
  return tables.filter(({ schema, name }) => schema !== undefined || !isCte(tokens, name));
}

function tableAt(tokens: readonly Token[], first: number): TableUse[] {
  let last = first;
  while (is(tokens[last + 1], '.') && tokens[last + 2]) last += 2;
  const name = tokens[last]!.value;
  if (is(tokens[last + 1], '(') && !Object.hasOwn(READERS, name)) return [];
  return [{ schema: last > first ? tokens[last - 2]!.value : undefined, name }];
}

/** Whether the query defines `name` as a CTE: `with name [(columns)] as [[not] materialized] (`. */
const isCte = (tokens: readonly Token[], name: string): boolean =>
  tokens.some(({ value }, at) => {
    if (value !== name || !['with', 'recursive', ','].some((word) => is(tokens[at - 1], word))) return false;
    const as = (is(tokens[at + 1], '(') ? closingParenthesis(tokens, at + 1) : at) + 1;
    return is(tokens[as], 'as') && ['(', 'materialized', 'not'].some((word) => is(tokens[as + 1], word));
  });
