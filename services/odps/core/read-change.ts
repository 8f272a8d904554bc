/**
 * Parses DDL and DML statements (*changes*). DuckDB can serialise only the syntax trees of queries. So DuckDB checks only a statement's embedded
 * queries and expressions, and this file parses the surrounding syntax.
 */
import type { Change } from './change.ts';
import { readAlter } from './read-alter.ts';
import { readCopy } from './read-copy.ts';
import { readComment, readCreate, readDrop } from './read-definition.ts';
import { readMerge } from './read-merge.ts';
import { readDelete, readInsert, readTruncate, readUpdate } from './read-row-change.ts';
import { checkStatementSize } from './split-statements.ts';
import { sqlTokens } from './sql-tokens.ts';
import { is, refuseIn, TokenReader } from './token-reader.ts';

/** Parsers by first keyword. No query starts with one of these. */
const STATEMENTS: Readonly<Record<string, (reader: TokenReader) => Change>> = {
  create: readCreate,
  drop: readDrop,
  alter: readAlter,
  comment: readComment,
  copy: readCopy,
  insert: readInsert,
  update: readUpdate,
  delete: readDelete,
  merge: readMerge,
  truncate: readTruncate,
};

/** @returns undefined if the statement is not DDL or DML. Errors: InvalidSql, with the position; TooLarge. */
export const readChange = (sql: string): Change | undefined => parseChange(sql)?.change;

/** Like `readChange`, with the reader, which knows where the statement can name tables. */
export function parseChange(sql: string): { change: Change; reader: TokenReader } | undefined {
  const tokens = sqlTokens(sql);
  while (is(tokens.at(-1), ';')) tokens.pop();
  checkStatementSize(tokens);
  const [first, ...rest] = tokens;
  if (first?.kind !== 'word' || !Object.hasOwn(STATEMENTS, first.value)) return undefined;
  const refuse = refuseIn(sql);
  const wrong = rest.find((token) => is(token, ';') || token.kind === 'open');
  if (wrong) refuse(wrong.kind === 'open' ? `${wrong.value} has no end` : 'send one statement at a time', wrong);
  const reader = new TokenReader(rest, refuse);
  const change = STATEMENTS[first.value]!(reader);
  reader.end();
  return { change, reader };
}
