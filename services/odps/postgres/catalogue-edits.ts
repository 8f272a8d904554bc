import { quoted } from '../../datasets/client.ts';
import type { Edit } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is as isWord } from '../core/token-reader.ts';
import { formatList, parseArray } from './array-text.ts';

/** Types that the engine has under another name. */
const TYPES: Readonly<Record<string, string>> = {
  name: 'varchar',
  char: 'varchar',
  oidvector: 'bigint[]',
  int2vector: 'bigint[]',
  xid: 'bigint',
  inet: 'varchar',
};
/** Postgres's types for references to the catalogue, which turn a name into its oid and back. */
export const REFERENCES = /^reg(class|type|namespace|proc|procedure|role|operator|config|dictionary)$/;
const LOOKUPS: readonly string[] = ['regclass', 'regtype', 'regnamespace'];
/** Functions are known by their names only. */
const plainType = (reference: string): string => (reference.startsWith('regproc') ? 'varchar' : 'bigint');

/** Functions that the engine has under another name, or whose name means something else there. */
const OTHER_NAMES: Readonly<Record<string, string>> = { format: 'pg_format', json_build_object: 'json_object' };

/** Functions that clients use like tables. */
const ROW_FUNCTIONS: readonly string[] = ['generate_series', 'string_to_array', 'unnest'];
/** What can follow a table without a name of its own. */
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

/** The engine would name its own user. Behind a point or `as`, these words are names of columns. */
export function withUser(tokens: readonly Token[], user: string): Edit[] {
  const named = tokens.filter(
    (token, at) => USER_WORDS.some((word) => isWord(token, word)) && !isWord(tokens[at - 1], '.') && !isWord(tokens[at - 1], 'as'),
  );
  return named.map(({ start, end }) => ({ start, end, text: quoted(user) }));
}

/**
 * What Postgres's clients write about the catalogue, and the engine does not understand: the schema `pg_catalog` before names, `operator(…)`, `collate`, and
 * types such as `regclass`. `isDefined` says which views of `information_schema` there are.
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
      // Only the operator itself stays.
      replace(at, at + 3, ' ');
      at += 4;
      while (tokens[at]?.kind === 'symbol' && !is(at, ')')) at++;
      if (is(at, ')')) replace(at, at, ' ');
      if (is(at - 1, '~') && isValue(at + 1)) matchPart(at);
      at++;
    } else if (is(at, 'collate')) {
      at = replace(at, at + (is(at + 1, 'pg_catalog', '.') ? 3 : 1), '');
    } else if (afterCast && type && REFERENCES.test(type)) {
      at = castReference(at, afterCast, type);
    } else if (afterCast && type && Object.hasOwn(TYPES, type)) {
      at = replace(at, afterCast, `::${TYPES[type]}`);
    } else if (is(at, 'as') && is(at + 2, ')') && REFERENCES.test(tokens[at + 1]!.value)) {
      lookUpCast(at, tokens[at + 1]!.value);
      at = replace(at + 1, at + 1, plainType(tokens[at + 1]!.value));
    } else if (is(at, 'information_schema', '.') && isDefined(`information_schema_${tokens[at + 2]?.value}`)) {
      at = replace(at, at + 2, `information_schema_${tokens[at + 2]!.value}`);
    } else if (tokens[at]!.kind === 'string' && tokens[at]!.value.startsWith('{') && is(at + 1, '::') && is(at + 3, '[')) {
      // Texts of arrays have other brackets in the engine.
      at = replace(at, at, quoted(formatList(parseArray(tokens[at]!.value))));
    } else if (ROW_FUNCTIONS.includes(tokens[at]!.value) && is(at + 1, '(') && isTable(at)) {
      nameColumn(at + 1);
      at++;
    } else if (is(at, 'generate_series', '(') && (is(at - 1, ',') || is(at - 1, 'select'))) {
      at = unnestSeries(at);
    } else if (Object.hasOwn(OTHER_NAMES, tokens[at]!.value) && is(at + 1, '(')) {
      at = replace(at, at, OTHER_NAMES[tokens[at]!.value]!);
    } else if (is(at, 'pg_catalog', '.')) {
      at = replace(at, at + 1, '');
    } else if (is(at, '=', 'any', '(') && !is(at + 3, 'select') && !is(at + 3, 'array')) {
      at = searchList(at);
    } else if (is(at, '~') && isValue(at + 1)) {
      at = matchPart(at);
    } else at++;
  }
  return edits;

  /** The engine can't compare with any item of a column. The left side is a value or a name such as `a.b`. */
  function searchList(at: number): number {
    let first = at - 1;
    while (is(first - 1, '.')) first -= 2;
    const { start } = tokens[first]!;
    edits.push({ start, end: start, text: 'is_item(' });
    return replace(at, at + 2, ', ');
  }

  function isValue(at: number): boolean {
    return tokens[at]?.kind === 'string' || tokens[at]?.kind === 'parameter';
  }

  /** Where the bracket that opens here closes. */
  function closing(open: number): number {
    let at = open;
    for (let depth = 0; at < tokens.length - 1; at++) {
      if (is(at, '(')) depth++;
      if (is(at, ')') && --depth === 0) break;
    }
    return at;
  }

  /** Whether what stands here is behind `from`, and not behind `select`. */
  function isTable(at: number): boolean {
    for (let depth = 0, before = at - 1; before >= 0 && depth <= 0; before--) {
      if (is(before, ')')) depth--;
      if (is(before, '(')) depth++;
      if (depth === 0 && (is(before, 'from') || is(before, 'select'))) return is(before, 'from');
    }
    return false;
  }

  /** `from generate_series(1, 2) as i` also calls the column `i`, which the engine must be told: `as i(i)`. */
  function nameColumn(open: number): void {
    const at = closing(open);
    const alias = tokens[at + (is(at + 1, 'as') ? 2 : 1)];
    if (alias?.kind !== 'word' || CLAUSES.includes(alias.value) || is(tokens.indexOf(alias) + 1, '(')) return;
    edits.push({ start: alias.end, end: alias.end, text: `(${alias.value})` });
  }

  /** In a list of columns, the engine's function is a single value with a list. */
  function unnestSeries(at: number): number {
    const { start } = tokens[at]!;
    const { end } = tokens[closing(at + 1)]!;
    edits.push({ start, end: start, text: 'unnest(' }, { start: end, end, text: ')' });
    return at + 1;
  }

  /** The engine compares a pattern with the whole text. */
  function matchPart(at: number): number {
    const { start, end } = tokens[at + 1]!;
    edits.push({ start, end: start, text: "('(?s:.*(?:' || " }, { start: end, end, text: " || ').*)')" });
    return at + 2;
  }

  /** `cast(… as regclass)`: what is cast can be a name or a number. */
  function lookUpCast(as: number, type: string): void {
    let open = as - 1;
    for (let depth = 1; open >= 0; open--) {
      if (is(open, ')')) depth++;
      if (is(open, '(') && --depth === 0) break;
    }
    if (open < 0 || !LOOKUPS.includes(type)) return;
    const [start, end] = [tokens[open]!.end, tokens[as]!.start];
    edits.push({ start, end: start, text: `to_${type}(` }, { start: end, end, text: ') ' });
  }

  /** `'t'::regclass` is looked up. Whatever else is cast keeps its number. */
  function castReference(at: number, typeAt: number, type: string): number {
    const before = tokens[at - 1];
    if (before?.kind === 'string' && type === 'regproc')
      edits.push({ start: before.start, end: before.end, text: quoted(before.value.replace(/^pg_catalog\./, '')) });
    const isName = before?.kind === 'string' || before?.kind === 'parameter';
    if (!isName || !LOOKUPS.includes(type)) return replace(at, typeAt, `::${plainType(type)}`);
    edits.push({ start: before.start, end: before.start, text: `to_${type}(` });
    return replace(at, typeAt, ')');
  }
}
