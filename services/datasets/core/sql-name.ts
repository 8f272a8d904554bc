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
const STRUCTURAL = new Set(
  'and as asc by cast distinct else false from having in is join like not null on or select then true union when where with'.split(' '),
);

/**
 * The hint for a syntax error at a keyword that may be meant as a name. Some, such as `at`, are noticed only at the next token.
 * `offset` counts bytes.
 */
export function keywordHint(sql: string, offset: number): string | undefined {
  const bytes = Buffer.from(sql);
  const [before, after] = [String(bytes.subarray(Math.max(0, offset - 80), offset)), String(bytes.subarray(offset))];
  const word = [/^\w*/.exec(after)![0], /\w*$/.exec(before.trimEnd())![0]].find(
    (each) => KEYWORDS.has(each.toLowerCase()) && !STRUCTURAL.has(each.toLowerCase()),
  );
  return word && `if ${word} is a name here, write ${quotedName(word)}, because it is a keyword`;
}
