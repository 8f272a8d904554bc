import { sqlTokens } from './sql-tokens.ts';
import { is } from './token-reader.ts';

/** Takes a `create view` apart. `columnList` has its parentheses, or is empty. */
export function splitViewStatement(statement: string): { columnList: string; query: string } {
  const tokens = sqlTokens(statement);
  const as = tokens.findIndex((token) => is(token, 'as'));
  const list = tokens.slice(0, as).find((token) => is(token, '('));
  const last = tokens.findLast((token) => !is(token, ';'))!;
  return {
    columnList: list ? statement.slice(list.start, tokens[as]!.start).trim() : '',
    query: statement.slice(tokens[as + 1]!.start, last.end),
  };
}
