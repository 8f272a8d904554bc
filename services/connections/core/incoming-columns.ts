/**
 * Rows arrive from a database in the text format of Postgres' COPY. This builds the DuckDB query that gives each value its exact type, or fails.
 * CSV would not do: with newlines in values, DuckDB either guesses where rows begin, or keeps all that it has read.
 */
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import { refuseValueSql, SHOWN_CHARACTERS_MAX } from './refused-value.ts';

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
  /** A refusal names its row by these columns. */
  isKey?: true;
  /** The user has chosen `type`. */
  hasSetType?: true;
  /** Set if that is another type than the database sends: a regular expression for the values that can be converted. */
  spelling?: string;
  /** A value that `type` can't hold is counted and becomes null, instead of being refused. */
  nullsInvalid?: true;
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

export const isNumberAsText = ({ type, sourceType, hasSetType }: IncomingColumn): boolean =>
  type === 'VARCHAR' && !hasSetType && /^(numeric|decimal)\b/.test(sourceType);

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

/** The DuckDB sequence that counts the invalid values of the i-th column. A query that runs only once has no other way to tell them. */
export const counterName = (i: number): string => `invalid_values_${i}`;

const isTotal = ({ type, isList, spelling }: IncomingColumn): boolean => !isList && !spelling && TOTAL_TYPES.test(type);

/** Whether the database may send a value that the column's type can't hold. */
export function mayBeRefused(column: IncomingColumn): boolean {
  const { type, isList, spelling } = column;
  if (isList) return true;
  return !(isTotal(column) || type === 'VARCHAR' || type === 'BLOB' || (type === 'UUID' && !spelling));
}

/** SQL for a value that a column does not take. */
interface Rejections {
  /** It is null if the column allows that. */
  invalid(text: string, holder: string): string;
  refused(text: string, holder: string): string;
}

export function rowsQuery(columns: readonly IncomingColumn[], path: string, bufferBytes: number): string {
  const rowSql = rowNameSql(columns);
  const fields = columns.map((column, i) => `c${i}: '${isTotal(column) ? column.type : 'VARCHAR'}'`);
  const values = columns.map((column, i) => {
    const field = column.isList || isText(column) ? unescapedSql(`csv.c${i}`) : `csv.c${i}`;
    const refused: Rejections['refused'] = (text, holder) => refusalSql(column, text, holder, rowSql);
    const invalid = column.nullsInvalid ? () => `if(nextval('${counterName(i)}') > 0, null, null)` : refused;
    return `${isTotal(column) ? field : (column.isList ? listSql : valueSql)(column, field, { invalid, refused })} as ${quotedName(column.name)}`;
  });
  const sizes = `max_line_size = ${bufferBytes}, buffer_size = ${bufferBytes}`;
  return `select ${values.join(', ')} from read_csv(${quoted(path)}, columns = {${fields.join(', ')}, ending: 'VARCHAR'}, ${FORMAT_OPTIONS}, ${sizes}, hive_partitioning = false) as csv`;
}

function rowNameSql(columns: readonly IncomingColumn[]): string | undefined {
  const parts = columns.flatMap(({ name, isKey }, i) =>
    isKey ? `${quoted(`${name} = `)}, left(csv.c${i}::varchar, ${SHOWN_CHARACTERS_MAX})` : [],
  );
  return parts.length > 0 ? `concat(' in the row with ', ${parts.join(", ' and ', ")})` : undefined;
}

/** Whether its values may have any character. */
export const isText = ({ type, spelling }: IncomingColumn): boolean => type === 'VARCHAR' || type === 'JSON' || spelling !== undefined;

function unescapedSql(field: string): string {
  const piece = ESCAPES.reduce((sql, [letter, code]) => `replace(${sql}, '\\${letter}', chr(${code}))`, 'piece');
  return `if(contains(${field}, '\\'), array_to_string(list_transform(string_split(${field}, '\\\\'), lambda piece: ${piece}), '\\'), ${field})`;
}

function listSql(column: IncomingColumn, text: string, rejections: Rejections): string {
  const items = `list_transform(from_json(${text}, '["VARCHAR"]'), lambda item: ${valueSql(column, 'item', rejections)})`;
  return `case when starts_with(${text}, '[') then ${items} when ${text} is not null then ${rejections.invalid(text, 'a list')} end`;
}

function valueSql(column: IncomingColumn, text: string, { invalid, refused }: Rejections): string {
  const { type, scaleMax, spelling } = column;
  // Text could hold these, but they must not come back when another value changes the column's type.
  if (column.nullsInvalid && isNumberAsText(column))
    return `case when ${text} in ('NaN', 'Infinity', '-Infinity') then ${invalid(text, type)} else ${text} end`;
  if (type === 'VARCHAR' || (TOTAL_TYPES.test(type) && !spelling)) return `${text}::${type}`;
  if (type === 'BLOB') return `unhex(ltrim(${text}, '\\x'))`;
  const cast = tryCastSql(spelling ? `if(regexp_full_match(${text}, ${quoted(spelling)}), ${text}, null)` : text, type);
  const value = `coalesce(${cast}, case when ${text} is not null then ${invalid(text, type)} end)`;
  return scaleMax === undefined ? value : `if(regexp_matches(${text}, '\\.\\d{${scaleMax},}[1-9]'), ${refused(text, type)}, ${value})`;
}

function tryCastSql(text: string, type: string): string {
  if (type === 'BOOLEAN') return `(try_cast(${text} as hugeint) <> 0)`;
  // Postgres writes a plus after a negative part, which DuckDB does not take.
  if (type === 'INTERVAL') return `try_cast(replace(${text}, '+', '') as interval)`;
  if (!/^(DATE|TIMESTAMP)/.test(type)) return `try_cast(${text} as ${type})`;
  // DuckDB would ignore the way in which Postgres writes the era.
  return `try_cast(if(ends_with(${text}, 'C'), regexp_replace(${text}, '^(\\S+)(.*) BC$', '\\1 (BC)\\2'), ${text}) as ${type})`;
}

function refusalSql(column: IncomingColumn, text: string, holder: string, rowSql: string | undefined): string {
  const { name, sourceType, isList, asTextSql } = column;
  // The only such value of a decimal is NaN, and as text the other numbers would sort wrongly.
  const withoutNanSql = isList ? `array_replace(${quotedName(name)}, 'NaN', null)::${sourceType}` : `nullif(${quotedName(name)}, 'NaN')`;
  const cureSql = holder.startsWith('DECIMAL') ? withoutNanSql : asTextSql;
  const advice = column.advice ?? `read it with a "query" that has ${cureSql}`;
  return refuseValueSql(name, sourceType, text, `which ${holder} can't hold; ${advice}`, rowSql);
}
