/** Parses the options for reading files: the arguments of `read_csv('path', header = false)`, and those of `copy t from 'path' (header false)`. */
import type { FileFormat } from './format-of-name.ts';
import type { TokenReader } from './token-reader.ts';

/** The same options as `table` in a job document. Their values are validated later, during schema inference. */
export interface FileOptions {
  header?: boolean;
  titleRows?: number;
  delimiter?: string;
  encoding?: string;
  types?: Record<string, string>;
  dateFormat?: string;
  decimal?: string;
  thousands?: string;
  sheet?: string;
  member?: string;
  range?: string;
  table?: string;
  headerRows?: number;
  keepTotals?: boolean;
}

export interface FileReading {
  /** As written, such as `pangu://local/logs/*.json`. */
  path: string;
  /** @default guessed from the file names */
  format?: FileFormat;
  options?: FileOptions;
}

/** DuckDB's file-reading functions. They are never executed: the call is replaced, and the files are read like any other path. */
export const READERS: Readonly<Record<string, FileFormat>> = {
  read_csv: 'csv',
  read_csv_auto: 'csv',
  read_json: 'json',
  read_json_auto: 'json',
  read_ndjson: 'json',
  read_parquet: 'parquet',
  read_xlsx: 'csv',
};

const OPTIONS: Readonly<Record<string, (reader: TokenReader) => FileOptions>> = {
  header: (reader) => ({ header: readFlag(reader) }),
  title_rows: readTitleRows,
  header_rows: readHeaderRows,
  keep_totals: (reader) => ({ keepTotals: readFlag(reader) }),
  delim: readDelimiter,
  delimiter: readDelimiter,
  sep: readDelimiter,
  encoding: readEncoding,
  types: (reader) => ({ types: readTypes(reader) }),
  dateformat: (reader) => ({ dateFormat: readText(reader) }),
  decimal_separator: (reader) => ({ decimal: readText(reader) }),
  thousands: (reader) => ({ thousands: readText(reader) }),
  sheet: (reader) => ({ sheet: readText(reader) }),
  member: (reader) => ({ member: readText(reader) }),
  range: (reader) => ({ range: readText(reader) }),
  table: (reader) => ({ table: readText(reader) }),
  union_by_name: alwaysOn,
  hive_partitioning: alwaysOn,
};
const KNOWN =
  'header, title_rows, header_rows, keep_totals, delim, encoding, types, dateformat, decimal_separator, thousands, sheet, range, table and member';

/** Parses a call of one of READERS, from its name to its closing parenthesis. */
export function readFileCall(reader: TokenReader): FileReading {
  const format = READERS[reader.name().toLowerCase()]!;
  reader.expect('(');
  const path = readPath(reader);
  const options: FileOptions = {};
  while (reader.accept(',')) readOption(reader, options);
  reader.expect(')');
  return { path, format, options };
}

/** Reads the path and the options of `copy … from`. */
export function readCopySource(reader: TokenReader): FileReading {
  const path = readPath(reader);
  reader.accept('with');
  if (!reader.next) return { path };
  const options: FileOptions = {};
  const formats = reader.list(() => (reader.accept('format') ? readFormat(reader) : readOption(reader, options)));
  const format = formats.findLast((each) => each !== undefined);
  return { path, options, ...(format && { format }) };
}

function readOption(reader: TokenReader, options: FileOptions): undefined {
  const name = reader.next?.value ?? '';
  if (!Object.hasOwn(OPTIONS, name)) reader.refuse(`there is no option ${name} here, only ${KNOWN}`);
  reader.take();
  if (!reader.accept('=', '>') && !reader.accept('=')) reader.accept(':', '=');
  Object.assign(options, OPTIONS[name]!(reader));
}

function readDelimiter(reader: TokenReader): FileOptions {
  return { delimiter: readText(reader).replace('\\t', '\t') };
}

function readTitleRows(reader: TokenReader): FileOptions {
  if (!/^(\d\d?|100)$/.test(reader.next?.value ?? '')) reader.refuse('title_rows must be a number from 0 to 100');
  return { titleRows: Number(reader.take().value) };
}

function readHeaderRows(reader: TokenReader): FileOptions {
  if (!/^([1-9]|10)$/.test(reader.next?.value ?? '')) reader.refuse('header_rows must be a number from 1 to 10');
  return { headerRows: Number(reader.take().value) };
}

/** A plain `utf-16` leaves the byte order to each file's mark, which needs no option. */
function readEncoding(reader: TokenReader): FileOptions {
  const encoding = readText(reader).toLowerCase().replace('latin-1', 'latin1');
  return encoding === 'utf-16' ? {} : { encoding };
}

function alwaysOn(reader: TokenReader): FileOptions {
  return readFlag(reader) ? {} : reader.refuse('the option before this is always true here');
}

/** Parses `{'zip': 'text'}`. Types are lowercased, which makes schema inference pass them to DuckDB without checking them against the samples. */
function readTypes(reader: TokenReader): Record<string, string> {
  const types: [string, string][] = [];
  reader.expect('{');
  do {
    const name = reader.next?.kind === 'string' ? reader.take().value : reader.columnName();
    reader.expect(':');
    types.push([name, (reader.next?.kind === 'quoted' ? reader.name() : readText(reader)).toLowerCase()]);
  } while (reader.accept(','));
  reader.expect('}');
  return Object.fromEntries(types);
}

export function readPath(reader: TokenReader): string {
  if (reader.next?.kind !== 'string') reader.fail("a path such as 'pangu://local/x.csv'");
  return reader.take().value;
}

export function readFormat(reader: TokenReader): FileFormat {
  const format = reader.next?.value.toLowerCase();
  if (format !== 'csv' && format !== 'json' && format !== 'parquet') return reader.fail('csv, json or parquet');
  reader.take();
  return format;
}

export function readFlag(reader: TokenReader): boolean {
  if (reader.sees(',', ')')) return true;
  const word = reader.take().value.toLowerCase();
  return (
    ['true', 'on', '1'].includes(word) || (!['false', 'off', '0'].includes(word) && reader.refuse('true or false is expected before this'))
  );
}

export const readText = (reader: TokenReader): string =>
  reader.next?.kind === 'string' || reader.next?.kind === 'word' ? reader.take().value : reader.fail('a text');
