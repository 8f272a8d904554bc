/** Rewrites calls of Postgres functions that DuckDB lacks. They become plain expressions, so views and stages need no definition of them. */
import { quoted } from '../../base/sql-quote.ts';
import type { Edit } from './edited-sql.ts';
import { closingParenthesis } from './rename-tables.ts';
import { sqlTokens } from './sql-tokens.ts';
import { is, refuseIn } from './token-reader.ts';

export const POSTGRES_FUNCTIONS: readonly string[] = ['initcap', 'to_char', 'to_date', 'to_timestamp'];

/** The patterns that both `strptime` and `strftime` treat as Postgres does. */
const PARSED: Readonly<Record<string, string>> = {
  YYYY: '%Y',
  MM: '%m',
  DD: '%d',
  HH24: '%H',
  HH12: '%I',
  HH: '%I',
  MI: '%M',
  SS: '%S',
  US: '%f',
  MONTH: '%B',
  MON: '%b',
  AM: '%p',
  PM: '%p',
};
const FORMATTED: Readonly<Record<string, string>> = {
  ...PARSED,
  YY: '%y',
  DDD: '%j',
  MS: '%g',
  IYYY: '%G',
  IW: '%V',
  ID: '%u',
  DAY: '%A',
  DY: '%a',
};
const COMPUTED: Readonly<Record<string, string>> = { Q: 'quarter(v)', D: '(dayofweek(v) + 1)' };
/** Quoted text, a pattern, or one other character. Longer patterns come first. `SSSS` and `IDDD` are listed to be refused. */
const FORMAT_PART = new RegExp(
  `"([^"\\\\]*)"|(FM)?(${['SSSS', 'IDDD', ...Object.keys({ ...FORMATTED, ...COMPUTED })].sort((a, b) => b.length - a.length).join('|')})|[^]`,
  'gi',
);

type FormatPart = { text: string } | { pattern: string; written: string; isPadded: boolean };

const INITCAP = [
  'array_to_string(list_transform(regexp_extract_all(',
  String.raw`, '[\pL\pN]+|[^\pL\pN]+|^$'), lambda v: upper(v[1]) || lower(v[2:])), '')`,
] as const;

/** @param names the functions to rewrite. Errors: InvalidSql for a format that is not supported. */
export function postgresFunctionEdits(sql: string, names: readonly string[]): Edit[] {
  const tokens = sqlTokens(sql);
  return tokens.flatMap((name, at): Edit[] => {
    const isDefined = ['.', 'function', 'table', 'into', 'exists', 'as', 'with', 'copy'].some((word) => is(tokens[at - 1], word));
    const last = names.some((each) => is(name, each)) && is(tokens[at + 1], '(') && !isDefined ? closingParenthesis(tokens, at + 1) : -1;
    if (last < 0) return [];
    const wrap = ([head, tail]: readonly [string, string], tailAt: number): Edit[] => [
      { start: name.start, end: tokens[at + 1]!.end, text: head },
      { start: tokens[tailAt]!.start, end: tokens[last]!.end, text: tail },
    ];
    if (name.value === 'initcap') return wrap(INITCAP, last);
    const format = tokens[last - 1]!;
    const refuse = (reason: string): never => refuseIn(sql)(`${name.value} ${reason}`, format);
    // DuckDB has the `to_timestamp` that takes only seconds.
    if (format.kind !== 'string' || !is(tokens[last - 2], ','))
      return name.value === 'to_timestamp' ? [] : refuse('needs its format as a literal');
    const parts = parseFormat(format.value, name.value === 'to_char' ? { ...FORMATTED, ...COMPUTED } : PARSED, refuse);
    if (name.value === 'to_char') return wrap(['list_transform([', `], lambda v: ${parts.map(formatSql).join(' || ')})[1]`], last - 2);
    const specifiers = parts.map((part) => ('text' in part ? part.text.replaceAll('%', '%%') : PARSED[part.pattern]));
    if (!specifiers.includes('%Y')) refuse('needs a format with YYYY');
    if (specifiers.includes('%I') && !specifiers.includes('%p')) refuse('needs AM or PM for HH, which has 12 hours. Or write HH24');
    return wrap(['cast(strptime(', `, ${quoted(specifiers.join(''))}) as ${name.value === 'to_date' ? 'date' : 'timestamptz'})`], last - 2);
  });
}

function parseFormat(format: string, known: object, refuse: (reason: string) => never): FormatPart[] {
  const reason = `supports only dates and times, with the patterns ${Object.keys(known).join(', ')} and FM. Put other letters in double quotes`;
  const parts = [...format.matchAll(FORMAT_PART)].map(([all, text, fillMode, written]): FormatPart => {
    if (written === undefined) return text === undefined && /[a-z"\\]/i.test(all) ? refuse(reason) : { text: text ?? all };
    return written.toUpperCase() in known ? { pattern: written.toUpperCase(), written, isPadded: !fillMode } : refuse(reason);
  });
  return parts.some((part) => 'pattern' in part) ? parts : refuse(reason);
}

/** SQL for one part of the text of the time `v`. */
function formatSql(part: FormatPart): string {
  if ('text' in part) return quoted(part.text);
  const { pattern, written, isPadded } = part;
  if (pattern in COMPUTED) return `${COMPUTED[pattern]}::varchar`;
  const text = `strftime(v, '${FORMATTED[pattern]}')`;
  if (!/MON|DA?Y|[AP]M/.test(pattern)) return isPadded || /[MU]S/.test(pattern) ? text : `${text}::integer::varchar`;
  const cased = written === pattern ? `upper(${text})` : written === written.toLowerCase() ? `lower(${text})` : text;
  return isPadded && /MONTH|DAY/.test(pattern) ? `rpad(${cased}, 9, ' ')` : cased;
}
