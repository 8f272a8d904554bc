/**
 * Rows arrive from a database in the text format of Postgres' COPY. This builds the DuckDB query that gives each value its exact type, or fails.
 * CSV would not do: with newlines in values, DuckDB either guesses where rows begin, or keeps all that it has read.
 */
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import { refuseValueSql } from './refused-value.ts';

export interface IncomingColumn {
  name: string;
  /** The type's name in the database. */
  sourceType: string;
  /** The type in DuckDB, or that of a list's items. A BLOB is sent in hex, with or without `\x`. */
  type: string;
  /** A list is sent as a JSON array of texts. */
  isList?: boolean;
  /** The expression that the database sends. */
  selectSql: string;
  /** The cast that a refusal advises. */
  asTextSql: string;
  /** For a decimal whose source allows more digits after the point. DuckDB would round these, so they are refused. */
  scaleMax?: number;
  /** What a refusal advises instead of that cast. */
  advice?: string;
}

export const TIMESTAMPTZ = 'TIMESTAMP WITH TIME ZONE';
export const DECIMAL_DIGITS_MAX = 38;
/** These hold every value of their source types, so the CSV reader can convert them itself. */
const TOTAL_TYPES = /^(BOOLEAN|U?(TINYINT|SMALLINT|INTEGER|BIGINT)|FLOAT|DOUBLE)$/;
const FORMAT_OPTIONS = "auto_detect = false, header = true, delim = '\t', quote = '', escape = '', new_line = '\\n', nullstr = '\\N'";
const ESCAPES = Object.entries({ b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 });

export const decimalOrText = (digits: number, scale: number): string =>
  digits <= DECIMAL_DIGITS_MAX ? `DECIMAL(${digits},${scale})` : 'VARCHAR';

export function checkColumnNames(columns: readonly IncomingColumn[]): void {
  if (columns.length === 0) throw new ConnectionError('Refused', 'the source has no columns');
  const names = columns.map(({ name }) => name.toLowerCase());
  const repeated = names.find((name, i) => names.indexOf(name) !== i);
  if (repeated !== undefined)
    throw new ConnectionError('Refused', `the source has two columns named ${quotedName(repeated)}; rename one in a "query"`);
}

export const isNumberAsText = ({ type, sourceType }: IncomingColumn): boolean =>
  type === 'VARCHAR' && /^(numeric|decimal)\b/.test(sourceType);

/** Numbers that arrive as text would sort as text, so the user is told. */
export const numbersAsTextNotes = (columns: readonly IncomingColumn[]): string[] =>
  columns
    .filter(isNumberAsText)
    .map(
      ({ name, sourceType }) =>
        `The column ${quotedName(name)} arrives as text, because ${sourceType} can have more than ${DECIMAL_DIGITS_MAX} digits. Cast it to a decimal to calculate or sort.`,
    );

/** A null ends each row, because DuckDB may skip an empty line. */
export const selectListSql = (columns: readonly IncomingColumn[]): string =>
  `${columns.map(({ selectSql }) => selectSql).join(', ')}, null`;

/** Without a header, DuckDB would drop a byte order mark from the first value. */
export const headerLine = (columns: readonly IncomingColumn[]): string => `${columns.map((_, i) => `c${i}\t`).join('')}ending\n`;

export function rowsQuery(columns: readonly IncomingColumn[], path: string, bufferBytes: number): string {
  const isTotal = ({ type, isList }: IncomingColumn): boolean => !isList && TOTAL_TYPES.test(type);
  const fields = columns.map((column, i) => `c${i}: '${isTotal(column) ? column.type : 'VARCHAR'}'`);
  const values = columns.map((column, i) => {
    const field = column.isList || isText(column) ? unescapedSql(`csv.c${i}`) : `csv.c${i}`;
    return `${isTotal(column) ? field : (column.isList ? listSql : valueSql)(column, field)} as ${quotedName(column.name)}`;
  });
  const sizes = `max_line_size = ${bufferBytes}, buffer_size = ${bufferBytes}`;
  return `select ${values.join(', ')} from read_csv(${quoted(path)}, columns = {${fields.join(', ')}, ending: 'VARCHAR'}, ${FORMAT_OPTIONS}, ${sizes}, hive_partitioning = false) as csv`;
}

export const isText = ({ type }: IncomingColumn): boolean => type === 'VARCHAR' || type === 'JSON';

function unescapedSql(field: string): string {
  const piece = ESCAPES.reduce((sql, [letter, code]) => `replace(${sql}, '\\${letter}', chr(${code}))`, 'piece');
  return `if(contains(${field}, '\\'), array_to_string(list_transform(string_split(${field}, '\\\\'), lambda piece: ${piece}), '\\'), ${field})`;
}

function listSql(column: IncomingColumn, text: string): string {
  const items = `list_transform(from_json(${text}, '["VARCHAR"]'), lambda item: ${valueSql(column, 'item')})`;
  return `case when starts_with(${text}, '[') then ${items} when ${text} is not null then ${refusalSql(column, text, 'a list')} end`;
}

function valueSql(column: IncomingColumn, text: string): string {
  const { type, scaleMax } = column;
  if (type === 'VARCHAR' || TOTAL_TYPES.test(type)) return `${text}::${type}`;
  if (type === 'BLOB') return `unhex(ltrim(${text}, '\\x'))`;
  // DuckDB would ignore the way in which Postgres writes the era.
  const spelled = /^(DATE|TIMESTAMP)/.test(type)
    ? `if(ends_with(${text}, 'C'), regexp_replace(${text}, '^(\\S+)(.*) BC$', '\\1 (BC)\\2'), ${text})`
    : text;
  const exact = scaleMax === undefined ? spelled : `if(regexp_matches(${text}, '\\.\\d{${scaleMax},}[1-9]'), null, ${text})`;
  return `coalesce(try_cast(${exact} as ${type}), case when ${text} is not null then ${refusalSql(column, text, type)} end)`;
}

const refusalSql = ({ name, sourceType, asTextSql, advice }: IncomingColumn, text: string, holder: string): string =>
  refuseValueSql(name, sourceType, text, `which ${holder} can't hold; ${advice ?? `read it with a "query" that has ${asTextSql}`}`);
