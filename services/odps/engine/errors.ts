import type { DuckDBConnection } from '@duckdb/node-api';
import { FeitianError, hasCode } from '../../base/errors.ts';
import {
  duckDbMessage,
  keywordHint,
  type ParsedSql,
  parseRounded,
  type QueryMismatch,
  quoted,
  suggestionOf,
  withFewCandidates,
  withoutSql,
  withSqlHints,
} from '../../datasets/client.ts';
import { DatasetError } from '../../datasets/contract.ts';
import { type SqlCode, SqlError } from '../contract.ts';

/** Converts a byte offset to a 1-based character position, as Postgres reports it. */
export const characterPosition = (sql: string, bytesBefore: number): number =>
  [...Buffer.from(sql).subarray(0, bytesBefore).toString()].length + 1;

const TABLES_HINT = `"show tables" lists the tables. A file has its path in quotes, such as 'pangu://local/sales.csv'.`;

/** Converts DuckDB's error. Its first line becomes the message, and the rest the hint. */
export function convertDuckDbError(sql: string, { error_type, error_message: text = '', position }: ParsedSql): SqlError {
  const [first = '', ...more] = withFewCandidates(text).split(/\n */);
  const [, file] = /^Cannot access file "(.*)"/.exec(first) ?? [];
  const isTable = file !== undefined || /^Table with name .* does not exist/.test(first);
  const ofKeyword = error_type === 'parser' && position !== undefined ? keywordHint(sql, Number(position)) : undefined;
  // For a missing table, DuckDB's hint would suggest tables from DuckDB's own catalogue.
  const hint = isTable ? TABLES_HINT : (ofKeyword ?? more.join(' ').trim());
  const details = {
    ...(position === undefined ? {} : { position: characterPosition(sql, Number(position)) }),
    ...(hint === '' ? {} : { hint }),
  };
  return new SqlError(isTable ? 'UnknownTable' : 'InvalidSql', file === undefined ? first : `there is no table ${file}`, { details });
}

/** Converts a binder error (unknown table, column or function), and finds its position. `problem` is DuckDB's message, which has none. */
export async function binderError(connection: DuckDBConnection, sql: string, problem: string): Promise<SqlError> {
  const answer = await connection.runAndReadAll(`select json_serialize_plan(${quoted(sql)})::varchar`);
  const found = parseRounded(String(answer.getRows()[0]![0])) as ParsedSql;
  return convertDuckDbError(sql, found.error ? found : { error: true, error_message: withoutType(problem) });
}

/** Adds why a column was inferred as text (`cause`) to a type error, before DuckDB's less useful list of overloads. `reasons` go into the hint. */
export function withCauses(error: SqlError, { cause, reasons }: QueryMismatch, notes: readonly string[]): SqlError {
  const { hint: duckDbHint, ...details } = error.details;
  const hint = [...[...reasons, ...notes].map((note) => `${note}.`), cause ? '' : duckDbHint].filter(Boolean).join(' ');
  const reason = cause ? `${cause}. ${error.reason}` : error.reason;
  return new SqlError(error.code, reason, { details: { ...details, ...(hint === '' ? {} : { hint }) } });
}

const withoutType = (message: string): string => withoutSql(message).replace(/^[A-Z][A-Za-z -]* Error: /, '');

const CODES: readonly [RegExp, SqlCode, hint?: string][] = [
  [/^INTERRUPT/, 'Cancelled'],
  [
    /^Out of Memory|max_temp_directory_size/,
    'TooLarge',
    'The workflow odpsQuery runs a query as a job with as much "memoryMiB" as you choose.',
  ],
  [/^(Binder|Catalog|Constraint|Conversion|Invalid Input|Invalid Type|Out of Range|Parser|Not implemented|Mismatch Type)/i, 'InvalidSql'],
];

/** The prefix that names the failed instance of a stage, which means nothing to a SQL client. */
const INSTANCE = /^\S+: instance \d+ on \S+: /;

/** Converts an error of DuckDB or of the file reader to a SqlError for the client. Any other error is a bug and is returned unchanged. */
export function sqlErrorOf(error: unknown): unknown {
  if (error instanceof SqlError) return error;
  if (hasCode(error, 'InputCorrupt', 'InputNotFound'))
    return new SqlError('InputCorrupt', withSqlHints(error.reason, suggestionOf(error)), { cause: error });
  if (error instanceof DatasetError && error.code === 'InvalidJob') return new SqlError('InvalidSql', error.reason, { cause: error });
  // The error is in the query, or in a user-defined function.
  if (hasCode(error, 'InvalidJob', 'ProgramNotFound') && error.details.stage !== undefined)
    return new SqlError('InvalidSql', error.reason.replace(INSTANCE, ''), { cause: error });
  const message = error instanceof FeitianError ? error.reason : duckDbMessage(error);
  const [, code, hint] = CODES.find(([pattern]) => pattern.test(message)) ?? [];
  if (!code) return error;
  const text = code === 'Cancelled' ? 'the query was cancelled' : withoutType(message).split('\n', 1)[0]!;
  return new SqlError(code, text, { cause: error, details: hint === undefined ? {} : { hint } });
}
