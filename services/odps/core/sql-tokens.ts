/** A lexical token of SQL. Whitespace and comments produce none. */
export interface Token {
  /** `open` is an unterminated string, identifier or comment. It extends to the end of the SQL. */
  readonly kind: 'word' | 'quoted' | 'string' | 'number' | 'parameter' | 'symbol' | 'open';
  /** Words are lowercased; identifiers and strings are unquoted. */
  readonly value: string;
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** Whitespace, including the zero-width characters that text pasted from web pages can contain. */
const SPACE = String.raw`[\s\u200b\u2060]`;
const LETTER = String.raw`(?:[A-Za-z_]|(?!${SPACE})[\u0080-\uffff])`;

/** Sticky, so each match starts where the previous token ended. */
const TOKEN = new RegExp(
  [
    String.raw`(?<space>${SPACE}+|--[^\n\r]*)`,
    String.raw`(?<comment>/\*)`,
    "(?<string>[eE]?')",
    String.raw`(?<dollar>\$(?:${LETTER}(?:${LETTER}|\d)*)?\$)`,
    String.raw`(?<parameter>\$\d+)`,
    '(?<quoted>"[^"]*(?:""[^"]*)*")',
    '(?<open>")',
    String.raw`(?<word>${LETTER}(?:${LETTER}|[\d$])*)`,
    String.raw`(?<number>(?:\d[\w.]*|\.\d\w*)(?:(?<=[\d.][eE])[-+]\d+)?)`,
    String.raw`(?<symbol>::|[\s\S])`,
  ].join('|'),
  'y',
);
const PLAIN = /'([^']*(?:''[^']*)*)'/y;
/** A string literal with backslash escapes, as in `e'it\'s'`. */
const ESCAPED = /'([^'\\]*(?:(?:''|\\[\s\S])[^'\\]*)*)'/y;
/** The gap between two string literals that SQL joins into one: whitespace and comments, with at least one line break. */
const CONTINUED = /(?:[^\S\n\r]|--[^\n\r]*)*[\n\r](?:\s|--[^\n\r]*[\n\r])*(?=')/y;

/** Tokenises SQL exactly as DuckDB does, so that the content of strings and comments is never mistaken for SQL. */
export const sqlTokens = (sql: string): Token[] => [...eachToken(sql)];

export function* eachToken(sql: string): Generator<Token> {
  for (let start = 0, end = 0; start < sql.length; start = end) {
    const { 0: all, groups = {} } = match(TOKEN, sql, start)!;
    end = start + all.length;
    const token = (kind: Token['kind'], value: string): Token => ({ kind, value, text: sql.slice(start, end), start, end });
    if (groups.word) yield token('word', all.toLowerCase());
    else if (groups.symbol) yield token('symbol', all);
    else if (groups.number) yield token('number', all);
    else if (groups.parameter) yield token('parameter', all.slice(1));
    else if (groups.quoted) yield token('quoted', all.slice(1, -1).replaceAll('""', '"'));
    else if (!groups.space) {
      const read = groups.string ? readString : groups.dollar ? readDollarString : readComment;
      const found = groups.open ? undefined : read(sql, start, end);
      end = found?.end ?? sql.length;
      if (!found) yield token('open', all);
      else if (found.value !== undefined) yield token('string', found.value);
    }
  }
}

interface Found {
  end: number;
  value?: string;
}

/** @returns undefined if the string is unterminated */
function readString(sql: string, start: number, afterQuote: number): Found | undefined {
  const isEscaped = afterQuote - start > 1;
  let [value, end] = ['', afterQuote - 1];
  for (let gap: string | undefined = ''; gap !== undefined; gap = match(CONTINUED, sql, end)?.[0]) {
    end += gap.length;
    const part = match(isEscaped ? ESCAPED : PLAIN, sql, end);
    if (!part) return undefined;
    end += part[0].length;
    value += isEscaped ? unescaped(part[1]!) : part[1]!.replaceAll("''", "'");
  }
  return { value, end };
}

/** Reads a dollar-quoted string, as in `$$it's$$` and `$a$it's$a$`. */
function readDollarString(sql: string, start: number, from: number): Found | undefined {
  const close = sql.indexOf(sql.slice(start, from), from);
  return close < 0 ? undefined : { value: sql.slice(from, close), end: close + from - start };
}

/** Reads a block comment. These can be nested. */
function readComment(sql: string, _: number, from: number): Found | undefined {
  const marks = /\/\*|\*\//g;
  marks.lastIndex = from;
  for (let depth = 1; depth > 0; ) {
    const mark = marks.exec(sql);
    if (!mark) return undefined;
    depth += mark[0] === '/*' ? 1 : -1;
  }
  return { end: marks.lastIndex };
}

function match(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
const ESCAPE_SEQUENCES = /''|\\(?:x([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([0-7]{1,3})|([\s\S]))/g;

const unescaped = (text: string): string =>
  text.replace(ESCAPE_SEQUENCES, (all, x?: string, u?: string, long?: string, octal?: string, char?: string) => {
    if (all === "''") return "'";
    if (char !== undefined) return ESCAPES[char] ?? char;
    return String.fromCodePoint(octal ? Number.parseInt(octal, 8) : Number.parseInt((x ?? u ?? long)!, 16));
  });
