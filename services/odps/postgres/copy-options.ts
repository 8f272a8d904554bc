import type { TokenReader } from '../core/token-reader.ts';
import { PostgresError } from './postgres-error.ts';

export interface CopyOptions {
  readonly format: 'text' | 'csv' | 'binary';
  readonly delimiter: string;
  readonly nullText: string;
  readonly header: boolean;
  readonly quote: string;
  readonly escape: string;
  readonly forceQuote: boolean;
  /** Columns, in lowercase, in which `nullText` is null even in quotes, or never. */
  readonly forceNull: readonly string[];
  readonly forceNotNull: readonly string[];
}

/** Parses the options after `to stdout` or `from stdin`: `with (format csv, header)`, or the older `with csv header`. */
export function readCopyOptions(reader: TokenReader): CopyOptions {
  const given = new Map<string, string>();
  const lists: Record<string, string[]> = { force_null: [], force_not_null: [] };
  reader.accept('with');
  if (reader.accept('(')) {
    do {
      const name = reader.name();
      const hasValue = reader.next && reader.next.kind !== 'symbol';
      if (Object.hasOwn(lists, name)) lists[name] = reader.list(() => reader.name().toLowerCase());
      else given.set(name, hasValue ? reader.take().value : reader.accept('*') ? '*' : 'true');
    } while (reader.accept(','));
    reader.expect(')');
  } else {
    while (reader.next) readOldOption(reader, given);
  }
  reader.end();
  return { ...checkOptions(given), forceNull: lists.force_null!, forceNotNull: lists.force_not_null! };
}

function readOldOption(reader: TokenReader, given: Map<string, string>): void {
  const name = reader.name();
  if (name === 'csv' || name === 'binary') given.set('format', name);
  else if (name === 'header') given.set(name, 'true');
  else if (name === 'force') {
    reader.expect('quote');
    reader.expect('*');
    given.set('force_quote', '*');
  } else {
    reader.accept('as');
    given.set(name, reader.take().value);
  }
}

const KNOWN_OPTIONS = ['format', 'delimiter', 'null', 'header', 'quote', 'escape', 'force_quote', 'encoding', 'freeze'];

function checkOptions(given: ReadonlyMap<string, string>): Omit<CopyOptions, 'forceNull' | 'forceNotNull'> {
  const unknown = [...given.keys()].find((name) => !KNOWN_OPTIONS.includes(name));
  if (unknown) throw new PostgresError('syntaxError', `option "${unknown}" is not known for copy`);
  const format = given.get('format') ?? 'text';
  if (format !== 'text' && format !== 'csv' && format !== 'binary') {
    throw new PostgresError('syntaxError', `COPY format "${format}" is not known`, { hint: 'Use text, csv or binary.' });
  }
  const encoding = given.get('encoding');
  if (encoding && !/^utf-?8$/i.test(encoding)) throw new PostgresError('featureNotSupported', 'texts are always in UTF-8');
  const forced = given.get('force_quote');
  if (forced !== undefined && forced !== '*')
    throw new PostgresError('featureNotSupported', 'force_quote is only supported for all columns: *');
  const header = given.get('header')?.toLowerCase() ?? 'off';
  if (header === 'match') throw new PostgresError('featureNotSupported', 'header match is not supported');
  if (!/^(true|on|1|false|off|0)$/.test(header)) throw new PostgresError('syntaxError', 'COPY header must be true or false');
  const isCsv = format === 'csv';
  const delimiter = singleCharacter(given, 'delimiter', isCsv ? ',' : '\t');
  // In the text format, these characters can't be delimiters, because they form escape sequences after a backslash.
  if (!isCsv && /[a-z0-9.\\]/.test(delimiter)) throw new PostgresError('featureNotSupported', `COPY delimiter cannot be "${delimiter}"`);
  const quote = singleCharacter(given, 'quote', '"');
  return {
    format,
    delimiter,
    nullText: given.get('null') ?? (isCsv ? '' : '\\N'),
    header: !['false', 'off', '0'].includes(header),
    quote,
    escape: singleCharacter(given, 'escape', quote),
    forceQuote: forced !== undefined,
  };
}

function singleCharacter(given: ReadonlyMap<string, string>, name: string, otherwise: string): string {
  const value = given.get(name) ?? otherwise;
  if (value.length !== 1 || /[\r\n]/.test(value)) throw new PostgresError('syntaxError', `COPY ${name} must be a single character`);
  return value;
}
