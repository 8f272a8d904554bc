import { SqlError } from '../contract.ts';
import { eachToken, type Token } from './sql-tokens.ts';

/** The syntax trees of a statement take up to 3 KB for each token, in a process that all users share. */
const STATEMENT_TOKENS_MAX = 500_000;

export const TOO_LARGE_HINT = 'Send fewer values in each statement, or put them into a file and query that.';

/** Errors: TooLarge. */
export function checkStatementSize(tokens: readonly Token[]): void {
  if (tokens.length <= STATEMENT_TOKENS_MAX) return;
  const message = `the statement has more than ${STATEMENT_TOKENS_MAX} tokens (words, values and punctuation)`;
  throw new SqlError('TooLarge', message, { details: { hint: TOO_LARGE_HINT } });
}

/**
 * Yields the tokens of each statement, without the semicolons between them. Empty statements are left out. The text is read only as far as it is
 * needed, so a long script takes little memory. Errors: TooLarge, after all earlier statements were yielded.
 */
export function* splitStatements(sql: string): Generator<{ tokens: Token[]; isLast: boolean }> {
  let tokens: Token[] = [];
  let hasEnded = false;
  for (const token of eachToken(sql)) {
    if (token.kind === 'symbol' && token.value === ';') {
      hasEnded = tokens.length > 0;
      continue;
    }
    if (hasEnded) {
      yield { tokens, isLast: false };
      [tokens, hasEnded] = [[], false];
    }
    tokens.push(token);
    checkStatementSize(tokens);
  }
  if (tokens.length > 0) yield { tokens, isLast: true };
}
