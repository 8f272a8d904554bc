import { sqlTokens } from './sql-tokens.ts';

/** Takes a `create view` apart. `columnList` has its parentheses, or is empty. */
export function splitViewStatement(statement: string): { columnList: string; query: string } {
  const tokens = sqlTokens(statement);
  const as = tokens.findIndex((token) => token.text.toLowerCase() === 'as');
  const list = tokens.slice(0, as).find((token) => token.text === '(');
  const last = tokens.findLast((token) => token.text !== ';')!;
  return {
    columnList: list ? statement.slice(list.start, tokens[as]!.start).trim() : '',
    query: statement.slice(tokens[as + 1]!.start, last.end),
  };
}
