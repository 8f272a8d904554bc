import { quoted } from '../../datasets/client.ts';
import type { Edit } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is as isWord } from '../core/token-reader.ts';
import { formatList, parseArray } from './array-text.ts';

/** Postgres types that have a different name in DuckDB. */
const TYPES: Readonly<Record<string, string>> = {
  name: 'varchar',
  char: 'varchar',
  oidvector: 'bigint[]',
  int2vector: 'bigint[]',
  xid: 'bigint',
  inet: 'varchar',
};
/** Postgres' object identifier types, which convert between a name and its oid. */
export const REG_TYPE = /^reg(class|type|namespace|proc|procedure|role|operator|config|dictionary)$/;
/** The object identifier types that have a `to_reg…` function, which looks up an oid by name. */
const LOOKUP_TYPES: readonly string[] = ['regclass', 'regtype', 'regnamespace'];
/** The DuckDB type that represents an object identifier type. The emulated catalogue identifies functions by name, and all else by oid. */
const duckDbTypeOf = (regType: string): string => (regType.startsWith('regproc') ? 'varchar' : 'bigint');

/** Columns of the type `regproc`. They hold names here, so comparisons with oids are rewritten. */
const REGPROC_COLUMN = /^typ(receive|send|input|output)$/;

/** Postgres functions that have a different name in DuckDB, or whose name means something else there. */
const RENAMED_FUNCTIONS: Readonly<Record<string, string>> = { format: 'pg_format', json_build_object: 'json_object' };

/** Set-returning functions that clients use in `from`. */
const ROW_FUNCTIONS: readonly string[] = ['generate_series', 'string_to_array', 'unnest'];
/** Keywords that can follow a table and are not its alias. */
const CLAUSES: readonly string[] = [
  'where',
  'join',
  'left',
  'right',
  'full',
  'inner',
  'cross',
  'on',
  'group',
  'order',
  'having',
  'limit',
  'offset',
  'union',
  'with',
];

const USER_WORDS: readonly string[] = ['current_user', 'session_user', 'current_role'];

/** The edits that replace `current_user` and the like, for which DuckDB would return its own user. After a dot or `as`, they are column names. */
export function currentUserEdits(tokens: readonly Token[], user: string): Edit[] {
  const named = tokens.filter(
    (token, at) => USER_WORDS.some((word) => isWord(token, word)) && !isWord(tokens[at - 1], '.') && !isWord(tokens[at - 1], 'as'),
  );
  return named.map(({ start, end }) => ({ start, end, text: quoted(user) }));
}

/**
 * The edits that rewrite Postgres syntax which DuckDB lacks, in queries on the emulated `pg_catalog`: the prefix `pg_catalog.`, `operator(…)`,
 * `collate`, and types such as `regclass`. `isDefined` tells which `information_schema` views exist. `at` is always the index of a token.
 */
export function catalogueEdits(tokens: readonly Token[], isDefined: (name: string) => boolean): Edit[] {
  const edits: Edit[] = [];
  const is = (at: number, ...values: string[]): boolean =>
    values.every((value, i) => tokens[at + i]?.value === value && tokens[at + i]?.kind !== 'string');
  const replace = (from: number, to: number, text: string): number => {
    edits.push({ start: tokens[from]!.start, end: tokens[to]!.end, text });
    return to + 1;
  };
  for (let at = 0; at < tokens.length; ) {
    const afterCast = is(at, '::') ? at + (is(at + 1, 'pg_catalog', '.') ? 3 : 1) : undefined;
    const type = afterCast && tokens[afterCast]?.value;
    if (is(at, 'operator', '(', 'pg_catalog', '.')) {
      // Keep only the operator itself.
      replace(at, at + 3, ' ');
      at += 4;
      while (tokens[at]?.kind === 'symbol' && !is(at, ')')) at++;
      if (is(at, ')')) replace(at, at, ' ');
      if (is(at - 1, '~') && isValue(at + 1)) matchSubstring(at);
      at++;
    } else if (REGPROC_COLUMN.test(tokens[at]!.value) && (is(at + 1, '!', '=', '0') || is(at + 1, '<', '>', '0'))) {
      at = replace(at + 3, at + 3, "'-'");
    } else if (is(at, 'oid', '=') && REGPROC_COLUMN.test(tokens[at + (is(at + 3, '.') ? 4 : 2)]?.value ?? '')) {
      at = replace(at, at, 'proname');
    } else if (is(at + 1, '.', 'information_schema', '.') || is(at + 1, '.', 'pg_catalog', '.')) {
      // There is one database, under any name.
      at = replace(at, at + 1, '');
    } else if (is(at, 'collate')) {
      at = replace(at, at + (is(at + 1, 'pg_catalog', '.') ? 3 : 1), '');
    } else if (afterCast && type && REG_TYPE.test(type)) {
      at = castToRegType(at, afterCast, type);
    } else if (afterCast && type && Object.hasOwn(TYPES, type)) {
      at = replace(at, afterCast, `::${TYPES[type]}`);
    } else if (is(at, 'as') && is(at + 2, ')') && REG_TYPE.test(tokens[at + 1]!.value)) {
      lookUpCast(at, tokens[at + 1]!.value);
      at = replace(at + 1, at + 1, duckDbTypeOf(tokens[at + 1]!.value));
    } else if (is(at, 'information_schema', '.') && isDefined(`information_schema_${tokens[at + 2]?.value}`)) {
      at = replace(at, at + 2, `information_schema_${tokens[at + 2]!.value}`);
    } else if (tokens[at]!.kind === 'string' && tokens[at]!.value.startsWith('{') && is(at + 1, '::') && is(at + 3, '[')) {
      // DuckDB's list literals use square brackets.
      at = replace(at, at, quoted(formatList(parseArray(tokens[at]!.value))));
    } else if (ROW_FUNCTIONS.includes(tokens[at]!.value) && is(at + 1, '(') && isInFromClause(at)) {
      nameColumn(at + 1);
      at++;
    } else if (is(at, 'generate_series', '(') && (is(at - 1, ',') || is(at - 1, 'select'))) {
      at = unnestSeries(at);
    } else if (Object.hasOwn(RENAMED_FUNCTIONS, tokens[at]!.value) && is(at + 1, '(')) {
      at = replace(at, at, RENAMED_FUNCTIONS[tokens[at]!.value]!);
    } else if (is(at, 'pg_catalog', '.')) {
      at = replace(at, at + 1, '');
    } else if (is(at, '=', 'any', '(') && !is(at + 3, 'select') && !is(at + 3, 'array')) {
      at = rewriteAny(at);
    } else if (is(at, '~') && isValue(at + 1)) {
      at = matchSubstring(at);
    } else at++;
  }
  return edits;

  /** Rewrites `x = any(list)` to `is_item(x, list)`, since DuckDB has no `any` over a list column. `x` is a value or a name such as `a.b`. */
  function rewriteAny(at: number): number {
    let first = at - 1;
    while (is(first - 1, '.')) first -= 2;
    const { start } = tokens[first]!;
    edits.push({ start, end: start, text: 'is_item(' });
    return replace(at, at + 2, ', ');
  }

  function isValue(at: number): boolean {
    return tokens[at]?.kind === 'string' || tokens[at]?.kind === 'parameter';
  }

  function closingParen(open: number): number {
    let at = open;
    for (let depth = 0; at < tokens.length - 1; at++) {
      if (is(at, '(')) depth++;
      if (is(at, ')') && --depth === 0) break;
    }
    return at;
  }

  function isInFromClause(at: number): boolean {
    for (let depth = 0, before = at - 1; before >= 0 && depth <= 0; before--) {
      if (is(before, ')')) depth--;
      if (is(before, '(')) depth++;
      if (depth === 0 && (is(before, 'from') || is(before, 'select'))) return is(before, 'from');
    }
    return false;
  }

  /** In Postgres, `from generate_series(1, 2) as i` also names the column `i`. DuckDB needs `as i(i)`. */
  function nameColumn(open: number): void {
    const at = closingParen(open);
    const alias = tokens[at + (is(at + 1, 'as') ? 2 : 1)];
    if (alias?.kind !== 'word' || CLAUSES.includes(alias.value) || is(tokens.indexOf(alias) + 1, '(')) return;
    edits.push({ start: alias.end, end: alias.end, text: `(${alias.value})` });
  }

  /** In a select list, DuckDB's `generate_series` returns one list instead of rows, so it is unnested. */
  function unnestSeries(at: number): number {
    const { start } = tokens[at]!;
    const { end } = tokens[closingParen(at + 1)]!;
    edits.push({ start, end: start, text: 'unnest(' }, { start: end, end, text: ')' });
    return at + 1;
  }

  /** DuckDB's `~` matches the whole string, so the pattern is padded to match a substring. */
  function matchSubstring(at: number): number {
    const { start, end } = tokens[at + 1]!;
    edits.push({ start, end: start, text: "('(?s:.*(?:' || " }, { start: end, end, text: " || ').*)')" });
    return at + 2;
  }

  /** Resolves the operand of `cast(… as regclass)`, which can be a name or an oid. */
  function lookUpCast(as: number, type: string): void {
    let open = as - 1;
    for (let depth = 1; open >= 0; open--) {
      if (is(open, ')')) depth++;
      if (is(open, '(') && --depth === 0) break;
    }
    if (open < 0 || !LOOKUP_TYPES.includes(type)) return;
    const [start, end] = [tokens[open]!.end, tokens[as]!.start];
    edits.push({ start, end: start, text: `to_${type}(` }, { start: end, end, text: ') ' });
  }

  /** Rewrites a `::` cast to an object identifier type. `'t'::regclass` is looked up by name; any other operand keeps its numeric value. */
  function castToRegType(at: number, typeAt: number, type: string): number {
    const before = tokens[at - 1];
    if (before?.kind === 'string' && type === 'regproc')
      edits.push({ start: before.start, end: before.end, text: quoted(before.value.replace(/^pg_catalog\./, '')) });
    const isName = before?.kind === 'string' || before?.kind === 'parameter';
    if (!isName || !LOOKUP_TYPES.includes(type)) return replace(at, typeAt, `::${duckDbTypeOf(type)}`);
    edits.push({ start: before.start, end: before.start, text: `to_${type}(` });
    return replace(at, typeAt, ')');
  }
}
