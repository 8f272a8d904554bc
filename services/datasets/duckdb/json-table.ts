import { randomUUID } from 'node:crypto';
import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { DatasetError, type TableColumn, type TableReading } from '../contract.ts';
import { pathOfColumn } from '../core/key-paths.ts';
import { typeMismatch } from '../core/type-mismatch.ts';
import type { QueryAnalysis } from './analyze-query.ts';
import { refuseOtherNestedKeys } from './nested-keys.ts';
import { parseFormatted } from './parse-values.ts';
import type { StoredFiles } from './store-input.ts';
import { describeSources, normalizeMixedNumber, nullColumnSql, pathColumnValue, pathListSql, rethrowWithSource } from './stored-files.ts';

const CHECKED_TYPES = /^(BIGINT|DOUBLE|BOOLEAN|DATE|TIME|TIMESTAMP|TIMESTAMP WITH TIME ZONE)$/;

/** DuckDB's casts would silently round 1.5 to an integer, and drop a time or a UTC offset. Values that match these patterns lose nothing. */
const LOSSLESS_PATTERNS: Readonly<Record<string, string>> = {
  BIGINT: '-?[0-9]+',
  DATE: '[^:]*( 00:00:00|T00:00:00)?',
  TIME: '[0-9:. ]*',
  TIMESTAMP: '[^:]*(:[0-9:. ]*(Z|[+]00(:?00)?)?)?',
};

/** DuckDB's `error()` carries only text. A failed cast puts its facts as JSON after this tag, which no file can contain. */
const CAST_TAG = randomUUID();
type FailedCast = [column: string, type: string, wanted: string, value: string];

/** Builds a strict cast. Types were inferred from samples, so other values may not fit. */
function strictCast(text: string, { name, type }: TableColumn): string {
  const failure = (wanted: string): string => `error('${CAST_TAG}' || json_array(${[name, type, wanted].map(quoted).join(', ')}, ${text}))`;
  const pattern = LOSSLESS_PATTERNS[type];
  const fits = pattern ? ` and regexp_full_match(${text}, ${quoted(pattern)})` : '';
  // If the value is a non-integer number, suggest a numeric type.
  const mismatch =
    type === 'BIGINT'
      ? `case when try_cast(${text} as DOUBLE) is not null then ${failure('double')} else ${failure('mixed')} end`
      : failure(type === 'DOUBLE' ? 'mixed' : 'text');
  return `case when ${text} is null or (try_cast(${text} as ${type}) is not null${fits}) then cast(${text} as ${type}) else cast(${mismatch} as ${type}) end`;
}

function rethrowReadError(error: unknown, table: string, files: StoredFiles['files']): never {
  // Later lines may quote the SQL.
  const [, facts] = messageOf(error).split('\n', 1)[0]!.split(CAST_TAG);
  if (facts === undefined) rethrowWithSource(error, files);
  const [column, type, wanted, value]: FailedCast = JSON.parse(facts);
  throw typeMismatch(`${describeSources(files)}: column ${column}: ${value} is no ${type}`, { table, types: { [column]: wanted } });
}

/**
 * Creates a DuckDB table from local files of JSON objects. It is materialised, so a query that scans it twice parses the files once. In a
 * column, `key` is its name in the files, `isGiven` means that the user set its type, and `isOfPath` that its value comes
 * from the file's path.
 */
export async function fillFromJson(
  connection: DuckDBConnection,
  name: string,
  { columns, sampled }: TableReading,
  { files, lineBytes }: StoredFiles,
  analysis: QueryAnalysis,
): Promise<void> {
  const options = `maximum_object_size = ${Math.max(OBJECT_BYTES_DEFAULT, lineBytes + 1)}`;
  const isChecked = ({ type, isGiven }: TableColumn): boolean => sampled === true && !isGiven && CHECKED_TYPES.test(type);
  const isReadAsText = (column: TableColumn): boolean => isChecked(column) || column.written !== undefined;
  const stored = columns.filter(({ isOfPath }) => !isOfPath);
  const hasRenamedKeys = columns.some(({ key }) => key !== undefined);
  const select = columns.map((column) => {
    const { name: columnName, type } = column;
    if (column.isOfPath) return `${pathColumnValue(column, files)} as ${quotedName(columnName)}`;
    const jsonPointer = jsonPointerOf(column);
    const isText = /^(varchar|text|string)$/i.test(type) || isReadAsText(column);
    const value = hasRenamedKeys ? (isText ? `(json->>${jsonPointer})` : `cast(json->${jsonPointer} as ${type})`) : quotedName(columnName);
    if (column.written)
      return `cast(${parseFormatted(`nullif(${value}, '')`, column, column.written)} as ${type}) as ${quotedName(columnName)}`;
    return `${isChecked(column) ? strictCast(value, column) : normalizeMixedNumber(value, column)} as ${quotedName(columnName)}`;
  });
  const fields = stored.map((column) => `${quotedName(column.name)}: ${quoted(isReadAsText(column) ? 'VARCHAR' : column.type)}`);
  const from = hasRenamedKeys
    ? `read_json_objects(${pathListSql(files)}, ${options})`
    : `read_json(${pathListSql(files)}, columns = {${fields.join(', ')}}, ${options})`;
  const rows =
    files.length === 0 ? `select ${columns.map(nullColumnSql).join(', ')} where false` : `select ${select.join(', ')} from ${from}`;
  await connection.run(`drop view if exists ${quotedName(name)}`);
  await connection.run(`create temp table ${quotedName(name)} as ${rows}`).catch((error) => rethrowReadError(error, name, files));
  if (!sampled || files.length === 0) return;
  const objects = `read_json_objects(${pathListSql(files)}, ${options})`;
  const readsAll = analysis.isStar || analysis.namesRows === true;
  if (readsAll) await refuseOtherKeys(connection, name, stored, objects);
  const used = stored.filter((column) => readsAll || analysis.columns.has(column.name.toLowerCase()));
  await refuseOtherNestedKeys(connection, name, used, objects);
  await refuseChangedFields(connection, stored, objects);
}

const jsonPointerOf = (column: TableColumn): string => quoted(pathOfColumn(column));

/** For the types that DuckDB rounds or cuts a value to: one that shows the difference. */
const WIDER_TYPES: Readonly<Record<string, string>> = { BIGINT: 'DOUBLE', DATE: 'TIMESTAMPTZ', TIME: 'TIMETZ', TIMESTAMP: 'TIMESTAMPTZ' };
const NAME_OR_TYPE = /"[^"]*"|\b[A-Z]+\b(?! WITH| ZONE)/g;

/** Fails on a value inside an object or a list that its sampled type has changed. `strictCast` does that for the other columns. */
async function refuseChangedFields(connection: DuckDBConnection, columns: readonly TableColumn[], objects: string): Promise<void> {
  const cases = columns.flatMap((column, i) => {
    const { type, isGiven } = column;
    const wider = type.replace(NAME_OR_TYPE, (word) => WIDER_TYPES[word] ?? word);
    if (isGiven || CHECKED_TYPES.test(type) || wider === type) return [];
    const readAs = (wanted: string): string => `json_transform(json->${jsonPointerOf(column)}, ${quoted(JSON.stringify(wanted))})`;
    return `when cast(${readAs(type)} as ${wider}) is distinct from ${readAs(wider)} then ${i}`;
  });
  if (cases.length === 0) return;
  const found = await connection.runAndReadAll(
    `from (select case ${cases.join(' ')} end as i from ${objects}) where i is not null limit 1`,
  );
  const column = found.currentRowCount > 0 && columns[Number(found.getRows()[0]![0])]!;
  if (column)
    throw new DatasetError(
      'InputCorrupt',
      `column ${column.name}: a value has a fraction, a time or a UTC offset that does not fit ${column.type}, unlike the samples; give the column a wider type in "types"`,
    );
}

/** Fails on a key that the samples lacked, because `select *` would silently omit it. */
async function refuseOtherKeys(
  connection: DuckDBConnection,
  input: string,
  columns: readonly TableColumn[],
  objects: string,
): Promise<void> {
  const known = columns.map(({ name, key = name }) => quoted(key)).join(', ');
  const found = await connection.runAndReadAll(
    `select distinct key from (select unnest(json_keys(json)) as key from ${objects}) where key not in (${known})`,
  );
  const keys = found.getRows().map(([key]) => String(key));
  if (keys.length === 0) return;
  const types = Object.fromEntries(keys.map((key) => [key, 'text']));
  throw typeMismatch(`there is a key ${JSON.stringify(keys[0])}`, { table: input, types });
}

/** DuckDB's default limit. A higher one needs more memory. */
const OBJECT_BYTES_DEFAULT = 16 << 20;
