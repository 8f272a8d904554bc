/** Rows arrive from a database as CSV. This builds the DuckDB query that gives each value its exact type, or fails. */
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import { refuseValueSql } from './refused-value.ts';

export interface IncomingColumn {
  name: string;
  /** The type's name in the database. */
  sourceType: string;
  /** The type in DuckDB, or that of a list's items. A BLOB is sent as `\x` and hex digits. */
  type: string;
  /** A list is sent as a JSON array of texts. */
  isList?: boolean;
  /** The expression that the database sends. */
  selectSql: string;
  /** The cast that a refusal advises. */
  asTextSql: string;
}

export const TIMESTAMPTZ = 'TIMESTAMP WITH TIME ZONE';
const DECIMAL_DIGITS_MAX = 38;
/** These hold every value of their source types, so the CSV reader can convert them itself. */
const TOTAL_TYPES = /^(BOOLEAN|U?(TINYINT|SMALLINT|INTEGER|BIGINT)|FLOAT|DOUBLE|VARCHAR)$/;
const CSV_OPTIONS = `auto_detect = false, header = true, delim = ',', quote = '"', escape = '"', new_line = '\\n', allow_quoted_nulls = false, parallel = false`;

export const decimalOrText = (digits: number, scale: number): string =>
  digits <= DECIMAL_DIGITS_MAX ? `DECIMAL(${digits},${scale})` : 'VARCHAR';

export function checkColumnNames(columns: readonly IncomingColumn[]): void {
  if (columns.length === 0) throw new ConnectionError('Refused', 'the source has no columns');
  const names = columns.map(({ name }) => name.toLowerCase());
  const repeated = names.find((name, i) => names.indexOf(name) !== i);
  if (repeated !== undefined)
    throw new ConnectionError('Refused', `the source has two columns named ${quotedName(repeated)}; rename one in a "query"`);
}

/** Numbers that arrive as text would sort as text, so the user is told. */
export const numbersAsTextNotes = (columns: readonly IncomingColumn[]): string[] =>
  columns
    .filter(({ type, sourceType }) => type === 'VARCHAR' && /^(numeric|decimal)\b/.test(sourceType))
    .map(
      ({ name, sourceType }) =>
        `The column ${quotedName(name)} arrives as text, because ${sourceType} can have more than ${DECIMAL_DIGITS_MAX} digits. Cast it to a decimal to calculate or sort.`,
    );

/** Without a header, DuckDB would drop a byte order mark from the first value. */
export const csvHeader = (columns: readonly IncomingColumn[]): string => `${columns.map((_, i) => `c${i}`).join(',')}\n`;

export function csvQuery(columns: readonly IncomingColumn[], path: string, rowBytesMax: number): string {
  const isTotal = ({ type, isList }: IncomingColumn): boolean => !isList && TOTAL_TYPES.test(type);
  const fields = columns.map((column, i) => `c${i}: '${isTotal(column) ? column.type : 'VARCHAR'}'`);
  const values = columns.map((column, i) => {
    const field = `csv.c${i}`;
    return `${isTotal(column) ? field : (column.isList ? listSql : valueSql)(column, field)} as ${quotedName(column.name)}`;
  });
  const sizes = `max_line_size = ${rowBytesMax}, buffer_size = ${rowBytesMax}`;
  return `select ${values.join(', ')} from read_csv(${quoted(path)}, columns = {${fields.join(', ')}}, ${CSV_OPTIONS}, ${sizes}, hive_partitioning = false) as csv`;
}

function listSql(column: IncomingColumn, text: string): string {
  const items = `list_transform(from_json(${text}, '["VARCHAR"]'), lambda item: ${valueSql(column, 'item')})`;
  return `case when starts_with(${text}, '[') then ${items} when ${text} is not null then ${refusalSql(column, text, 'a list')} end`;
}

function valueSql(column: IncomingColumn, text: string): string {
  const { type } = column;
  if (TOTAL_TYPES.test(type)) return `${text}::${type}`;
  if (type === 'BLOB') return `unhex(substr(${text}, 3))`;
  // DuckDB would ignore the way in which Postgres writes the era.
  const spelled = /^(DATE|TIMESTAMP)/.test(type)
    ? `if(ends_with(${text}, 'C'), regexp_replace(${text}, '^(\\S+)(.*) BC$', '\\1 (BC)\\2'), ${text})`
    : text;
  return `coalesce(try_cast(${spelled} as ${type}), case when ${text} is not null then ${refusalSql(column, text, type)} end)`;
}

const refusalSql = ({ name, sourceType, asTextSql }: IncomingColumn, text: string, holder: string): string =>
  refuseValueSql(name, sourceType, text, `which ${holder} can't hold; read it with a "query" that has ${asTextSql}`);
