import type { DuckDBConnection, DuckDBValue } from '@duckdb/node-api';
import { duckDbMessage, withoutSql } from '../../datasets/duckdb/database.ts';
import { outOfMemory } from '../../datasets/duckdb/stored-files.ts';
import { FuxiError } from '../contract.ts';

/** Runs a statement in a container, and converts DuckDB's errors to those of an attempt. */
export async function runQuery(connection: DuckDBConnection, statement: string): Promise<DuckDBValue[][]> {
  try {
    return (await connection.runAndReadAll(statement)).getRows();
  } catch (error) {
    throw queryFailure(withoutSql(duckDbMessage(error)), error);
  }
}

function queryFailure(message: string, cause: unknown): FuxiError {
  if (message.startsWith('Out of Memory')) return outOfMemory(message, cause);
  if (/^(IO|INTERNAL|FATAL) Error/.test(message))
    return new FuxiError(message.startsWith('IO') ? 'StorageFailed' : 'ProgramFailed', message, { cause });
  return new FuxiError('InvalidJob', `the SQL does not fit the input: ${message}`, { cause });
}
