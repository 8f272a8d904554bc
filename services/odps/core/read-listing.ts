import { sqlTokens } from './sql-tokens.ts';
import { tableName } from './table-name.ts';
import { is, refuseIn, TokenReader } from './token-reader.ts';

export interface Listing {
  kind:
    | 'tables'
    | 'all tables'
    | 'schemas'
    | 'columns'
    | 'partitions'
    | 'versions'
    | 'row counts'
    | 'definition'
    | 'functions'
    | 'function definition';
  /** Catalogue name of the table or function. Empty for statements that list all of them. */
  name: string;
}

const WITHOUT_NAME: Readonly<Record<string, Listing['kind']>> = {
  'show tables': 'tables',
  'show all tables': 'all tables',
  'show schemas': 'schemas',
  'show functions': 'functions',
};
/** Statements that are followed by a name. */
const WITH_NAME: Readonly<Record<string, Listing['kind']>> = {
  'show create function': 'function definition',
  'show partitions': 'partitions',
  'show versions': 'versions',
  'show row counts': 'row counts',
  'show create table': 'definition',
  'show create view': 'definition',
  describe: 'columns',
  desc: 'columns',
  show: 'columns',
};
/** Matches the token kinds of a qualified name. */
const NAME = /^(word|quoted)( \. (word|quoted)){0,2}$/;

/** Parses `show` and `describe` statements about tables and functions into a `Listing`. @returns undefined for all others */
export function readListing(sql: string): Listing | undefined {
  // Avoids tokenising long statements that can't match.
  if (!/show|desc/i.test(sql)) return undefined;
  const tokens = sqlTokens(sql);
  while (is(tokens.at(-1), ';')) tokens.pop();
  for (const [words, kind] of Object.entries({ ...WITHOUT_NAME, ...WITH_NAME })) {
    const reader = new TokenReader(tokens, refuseIn(sql));
    if (!reader.accept(...words.split(' '))) continue;
    const rest = reader.rest.map((token) => (is(token, '.') ? '.' : token.kind)).join(' ');
    if (words in WITHOUT_NAME ? rest === '' : NAME.test(rest)) return { kind, name: rest === '' ? '' : tableName(reader) };
  }
  return undefined;
}
