import { quotedName } from '../../base/sql-quote.ts';

/** DuckDB's keywords of the categories `reserved` and `type_function`. */
const KEYWORDS = new Set(
  `all analyse analyze and anti any array as asc asof asymmetric at authorization binary both by case cast check collate collation column
   columns concurrently constraint create cross default deferrable desc describe distinct do else end except false fetch for foreign freeze
   from full generated glob group having ilike in initially inner intersect into is isnull join lambda lateral leading left like limit map
   natural not notnull null offset on only or order outer overlaps pivot pivot_longer pivot_wider placing positional primary qualify
   references returning right select semi show similar some struct summarize symmetric table tablesample then to trailing true try_cast
   union unique unpack unpivot using variadic verbose when where window with`.split(/\s+/),
);

/** A column name for use in hints, quoted only if SQL requires it. */
export const sqlName = (name: string): string =>
  /^[a-z_][a-z0-9_]*$/i.test(name) && !KEYWORDS.has(name.toLowerCase()) ? name : quotedName(name);

/** Syntax errors are often found at these keywords, and hardly anyone takes them for names. */
const STRUCTURAL = new Set('and as else from having in not on or select then union when where with'.split(' '));

/** The hint for a syntax error at a keyword that may be meant as a name, such as a column `at`. `offset` counts bytes. */
export function keywordHint(sql: string, offset: number): string | undefined {
  const [word = ''] = /^\w+/.exec(Buffer.from(sql).subarray(offset).toString()) ?? [];
  const isLikelyName = KEYWORDS.has(word.toLowerCase()) && !STRUCTURAL.has(word.toLowerCase());
  return isLikelyName ? `${word} is a keyword, so as a name it is written ${quotedName(word)}` : undefined;
}
