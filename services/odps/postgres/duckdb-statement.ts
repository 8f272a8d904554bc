import { ANY, type DuckDBConnection, type DuckDBPreparedStatement, type DuckDBValue, StatementType } from '@duckdb/node-api';
import { tryOr } from '../../base/errors.ts';
import { quoted } from '../../base/sql-quote.ts';
import { SqlError } from '../contract.ts';
import { interruptOn } from '../interrupt-on.ts';
import { noRows, type PreparedSql, type SqlAnswer } from '../session-contract.ts';
import { SQL_STATES } from './postgres-error.ts';

const COMMANDS: Partial<Record<StatementType, string>> = {
  [StatementType.SELECT]: 'SELECT',
  [StatementType.EXPLAIN]: 'EXPLAIN',
  [StatementType.INSERT]: 'INSERT',
  [StatementType.UPDATE]: 'UPDATE',
  [StatementType.DELETE]: 'DELETE',
  [StatementType.CREATE]: 'CREATE TABLE',
};

/**
 * Prepares a query on the DuckDB that emulates `pg_catalog`. Errors have a position only if the connection has `errors_as_json` set. A parameter
 * whose type can't be inferred is ANY.
 */
export async function prepareInDuckDb(connection: DuckDBConnection, sql: string): Promise<PreparedSql> {
  const statement = await connection.prepare(sql).catch((error) => Promise.reject(toSqlError(error, sql)));
  const parameters = Array.from({ length: statement.parameterCount }, (_, i) => tryOr(() => statement.parameterType(i + 1), ANY));
  const columns = columnsOf(statement);
  return {
    parameters,
    columns,
    async run(values, signal) {
      signal.throwIfAborted();
      const stopWatching = interruptOn(signal, connection);
      try {
        for (const [i, value] of values.entries()) statement.bindValue(i + 1, value, parameters[i] === ANY ? undefined : parameters[i]);
        const result = await statement.stream();
        const first = await result.fetchChunk();
        const command = COMMANDS[statement.statementType] ?? 'OTHER';
        if (columns.length === 0) {
          stopWatching();
          return { columns, command, changed: Number(first?.getRows()[0]?.[0] ?? 0), rows: noRows() };
        }
        const names = result.columnNames();
        // Some column types are known only once values are bound.
        return { command, columns: result.columnTypes().map((type, i) => ({ name: names[i]!, type })), rows: rowsOf() };

        async function* rowsOf(): SqlAnswer['rows'] & AsyncGenerator<DuckDBValue[][]> {
          try {
            for (let chunk = first; chunk && chunk.rowCount > 0; chunk = await result.fetchChunk()) yield chunk.getRows();
          } catch (error) {
            throw toSqlError(error, sql);
          } finally {
            stopWatching();
          }
        }
      } catch (error) {
        stopWatching();
        throw toSqlError(error, sql);
      }
    },
    close: () => statement.destroySync(),
  };
}

/** Hides the `Count` or `Success` column that DuckDB returns for DDL and DML. */
function columnsOf(statement: DuckDBPreparedStatement): PreparedSql['columns'] {
  const columns = Array.from({ length: statement.columnCount }, (_, i) => ({
    name: statement.columnName(i),
    type: tryOr(() => statement.columnType(i), ANY),
  }));
  const isCount = columns.length === 1 && ['Count', 'Success'].includes(columns[0]!.name);
  return isCount && statement.statementType !== StatementType.SELECT ? [] : columns;
}

/** An expression that fails with this SQLSTATE. DuckDB's `error()` carries only text, so the code precedes the message. */
export const raiseSql = (state: keyof typeof SQL_STATES, message: string): string =>
  `error(${quoted(`[${SQL_STATES[state]}] ${message}`)})`;

/** Converts a DuckDB error. Its position is a 0-based byte offset, while Postgres counts characters from 1. */
function toSqlError(error: unknown, sql: string): unknown {
  const { message } = error as Error;
  const jsonStart = message.indexOf('{"exception_type"');
  if (jsonStart < 0) return /^INTERRUPT/i.test(message) ? new SqlError('Cancelled', message) : error;
  const { exception_type, exception_message, position } = JSON.parse(message.slice(jsonStart));
  const code = exception_type === 'INTERRUPT' ? 'Cancelled' : 'InvalidSql';
  const at = position === undefined ? undefined : Buffer.from(sql).subarray(0, Number(position)).toString().length + 1;
  const [, sqlState, reason = exception_message] = /^\[([0-9A-Z]{5})\] (.*)/s.exec(exception_message) ?? [];
  return new SqlError(code, `${exception_type} Error: ${reason}`, { details: { position: at, sqlState } });
}
