/**
 * Reads the rows of `insert … values` without DuckDB, if each value is a literal or a parameter in the usual spelling of its column's type. Such a
 * value certainly fits, so it can be stored later. Anything else, valid or not, is left to DuckDB.
 */

import { tryOr } from '../../base/errors.ts';
import { readChange } from './read-change.ts';
import { closingParenthesis } from './rename-tables.ts';
import { sqlTokens, type Token } from './sql-tokens.ts';
import type { TableColumn } from './table-columns.ts';
import { is } from './token-reader.ts';

interface PlainValue {
  /** Null for SQL's null. */
  text?: string | null;
  isString?: boolean;
  /** An index, in place of `text`. */
  parameter?: number;
  casts: string[];
}

export interface ValuesInsert {
  /** The statement up to its first value. */
  head: string;
  hasParameters: boolean;
  /** Undefined if a value is an expression. */
  rows: PlainValue[][] | undefined;
}

const SUBQUERY_WORDS = ['select', 'from', 'table', 'pivot', 'unpivot', 'describe', 'show', 'summarize'];

/** Undefined for other statements, and for an insert that returns rows or may read a table. */
export function readValuesInsert(sql: string): ValuesInsert | undefined {
  const change = /\bvalues\b/i.test(sql) ? tryOr(() => readChange(sql), undefined) : undefined;
  if (change?.kind !== 'insert' || !change.rows?.[0]?.[0]) return undefined;
  if (change.overwrites || change.partition || change.returning || change.isByName || change.isDefaultRow) return undefined;
  const tokens = change.rows.map((row) => row.map(({ start, end }) => sqlTokens(sql.slice(start, end))));
  const has = (test: (token: Token) => boolean): boolean => tokens.some((row) => row.some((value) => value.some(test)));
  if (has(({ kind, value }) => kind === 'word' && SUBQUERY_WORDS.includes(value))) return undefined;
  const rows = tokens.map((row) => row.map(readValue));
  return {
    head: sql.slice(0, change.rows[0][0].start),
    hasParameters: has(({ kind }) => kind === 'parameter'),
    rows: rows.some((row) => row.includes(undefined)) ? undefined : (rows as PlainValue[][]),
  };
}

/** How the SQL port passes a parameter as text (postgres/engine-statement.ts). */
const TEXT_PARAMETER = ['cast', '(', 'coalesce', '(', undefined, ',', 'null', '::', 'varchar', ')', 'as'];

function readValue(tokens: readonly Token[]): PlainValue | undefined {
  const isWrapped = TEXT_PARAMETER.every((word, i) => (word ? is(tokens[i], word) : tokens[i]?.kind === 'parameter'));
  const isNegative = is(tokens[0], '-') && tokens[1]?.kind === 'number';
  const end = isWrapped ? closingParenthesis(tokens, 1) : Number(isNegative);
  const [atom, rest] = [tokens[isWrapped ? 4 : end], tokens.slice(end + 1)];
  // A cast binds tighter than the sign.
  if (!atom || (rest.length > 0 && (isNegative || !is(rest[0], '::')))) return undefined;
  const casts = rest.length > 0 ? typeText(rest.slice(1)).split('::') : [];
  if (isWrapped) casts.unshift(typeText(tokens.slice(TEXT_PARAMETER.length, end)));
  const { kind, value, text } = atom;
  if (kind === 'parameter') return { parameter: Number(value) - 1, casts };
  if (kind === 'number') return { text: isNegative ? `-${value}` : value, casts };
  if (kind === 'string') return /^e.*\\[^\\']/is.test(text.replaceAll('\\\\', '')) ? undefined : { text: value, isString: true, casts };
  return kind === 'word' && ['null', 'true', 'false'].includes(value) ? { text: value === 'null' ? null : value, casts } : undefined;
}

const typeText = (tokens: readonly Token[]): string =>
  tokens
    .map(({ text }) => text.toUpperCase())
    .join(' ')
    .replace(/ ?(::|[(),]) ?/g, '$1');

const TYPE_NAMES: Readonly<Record<string, string>> = {
  ...{ INT2: 'SMALLINT', INT: 'INTEGER', INT4: 'INTEGER', INT8: 'BIGINT', BOOL: 'BOOLEAN', TEXT: 'VARCHAR' },
  ...{ FLOAT8: 'DOUBLE', 'DOUBLE PRECISION': 'DOUBLE', 'TIME WITHOUT TIME ZONE': 'TIME' },
  ...{ 'TIMESTAMP WITHOUT TIME ZONE': 'TIMESTAMP', TIMESTAMPTZ: 'TIMESTAMP WITH TIME ZONE' },
};
const INTEGER_BITS: Readonly<Record<string, number>> = { TINYINT: 8, SMALLINT: 16, INTEGER: 32, BIGINT: 64 };

const [DAY, TIME] = [String.raw`[1-9]\d{3}-\d\d-\d\d`, String.raw`([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,6})?`];
const SPELLINGS: Readonly<Record<string, RegExp>> = {
  BOOLEAN: /^(true|false)$/,
  // Whole numbers with more digits might be rounded, which is an error.
  DOUBLE:
    /^(?!-?\d{16,}$|-0[.0]*($|e))-?(0|[1-9]\d{0,30})(\.\d{1,30})?(e[-+]?\d\d?)?$|^-?[1-9](\.\d{1,30})?e[-+]?([12]\d\d|30[0-7])$|^(-?Infinity|NaN)$/,
  FLOAT: /^(?!-0[.0]*$)-?(0|[1-9]\d{0,6})(\.\d{1,20})?$/,
  UUID: /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/,
  DATE: new RegExp(`^${DAY}$`),
  TIME: new RegExp(`^${TIME}$`),
  TIMESTAMP: new RegExp(`^${DAY}[ T]${TIME}$`),
  'TIMESTAMP WITH TIME ZONE': new RegExp(String.raw`^${DAY}[ T]${TIME}(Z|[-+](0\d|1[0-4])(:[0-5]\d)?)?$`),
};

function fits(text: string, type: string): boolean {
  if (type === 'VARCHAR') return !/[\0\p{Surrogate}]/u.test(text);
  if (SPELLINGS[type]) return SPELLINGS[type].test(text) && (!/^(DATE|TIMESTAMP)/.test(type) || isDay(text.slice(0, 10)));
  const [isNumber, whole = '', decimals = ''] = /^-?(?:0|([1-9]\d{0,37}))(?:\.(\d{1,38}))?$/.exec(text) ?? [];
  if (!isNumber) return false;
  if (INTEGER_BITS[type]) return decimals === '' && BigInt.asIntN(INTEGER_BITS[type], BigInt(text)) === BigInt(text);
  const [isDecimal, precision, scale] = /^DECIMAL\((\d+),(\d+)\)$/.exec(type) ?? [];
  return !!isDecimal && decimals.length <= Number(scale) && whole.length <= Number(precision) - Number(scale);
}

const isDay = (day: string): boolean => tryOr(() => new Date(day).toISOString().startsWith(day), false);

const isExactNumber = (type: string): boolean => type in INTEGER_BITS || /^DECIMAL\(38,[12]?\d\)$/.test(type);

/** @param parameters as text, or undefined for one that has none. @returns the text of each value, if all of them certainly fit their columns */
export function plainRow(
  row: readonly PlainValue[],
  columns: readonly TableColumn[],
  parameters: readonly Omit<PlainValue, 'casts'>[],
): (string | null)[] | undefined {
  if (row.length !== columns.length) return undefined;
  const texts: (string | null)[] = [];
  for (const [i, value] of row.entries()) {
    const [{ type, isRequired }, { text, isString } = {}] = [
      columns[i]!,
      value.parameter === undefined ? value : parameters[value.parameter],
    ];
    const casts = value.casts.map((cast) => TYPE_NAMES[cast] ?? cast.replace(/^VARCHAR\(\d+\)$/, 'VARCHAR'));
    const isNumber = type in INTEGER_BITS || type.startsWith('DECIMAL');
    // DuckDB reads a literal with decimals as a decimal, and its cast of that to a double may round differently.
    const keepsValue = (cast: string): boolean =>
      (cast === type && (isString || value.parameter !== undefined || !text?.includes('.'))) || (isNumber && isExactNumber(cast));
    if (text === undefined || !casts.every(keepsValue)) return undefined;
    if (text === null ? isRequired : (type === 'VARCHAR' && !isString) || ![type, ...casts].every((each) => fits(text, each)))
      return undefined;
    texts.push(text);
  }
  return texts;
}
