/** Reads statements that change tables. DuckDB's parser only describes queries, so it checks the queries and expressions in them, and what is around those is read here. */
import type { Change } from './change.ts';
import { readCopy } from './read-copy.ts';
import { readAlter, readComment, readCreate, readDrop } from './read-definition.ts';
import { readDelete, readInsert, readTruncate, readUpdate } from './read-row-change.ts';
import { sqlTokens } from './sql-tokens.ts';
import { is, refuseIn, TokenReader } from './token-reader.ts';

/** By the first word, with which no query begins. */
const STATEMENTS: Readonly<Record<string, (reader: TokenReader) => Change>> = {
  create: readCreate,
  drop: readDrop,
  alter: readAlter,
  comment: readComment,
  copy: readCopy,
  insert: readInsert,
  update: readUpdate,
  delete: readDelete,
  truncate: readTruncate,
};

/** @returns undefined if the statement is another one. Errors: InvalidSql, with the place. */
export function readChange(sql: string): Change | undefined {
  const tokens = sqlTokens(sql);
  while (is(tokens.at(-1), ';')) tokens.pop();
  const [first, ...rest] = tokens;
  if (first?.kind !== 'word' || !Object.hasOwn(STATEMENTS, first.value)) return undefined;
  const refuse = refuseIn(sql);
  const wrong = rest.find((token) => is(token, ';') || token.kind === 'open');
  if (wrong) refuse(wrong.kind === 'open' ? `${wrong.value} has no end` : 'send one statement at a time', wrong);
  const reader = new TokenReader(rest, refuse);
  const change = STATEMENTS[first.value]!(reader);
  reader.end();
  return change;
}
