import type { DuckDBResult, DuckDBValue } from '@duckdb/node-api';
import { quotedName } from '../../datasets/client.ts';
import { interruptOn } from '../interrupt-on.ts';
import type { ResultColumn, SqlAnswer } from '../session-contract.ts';
import type { OpenQuery } from './open-query.ts';
import { notesOfTable } from './open-source.ts';
import { parquetOf } from './result-file.ts';
import { takeTurn } from './turns.ts';
import { typesOfValues } from './types-of-values.ts';

/** The temporary table that holds a query's result. Its name is unlikely to clash with a user's table. */
export const RESULT_TABLE = quotedName('result of the query');

/**
 * Runs a query to completion into RESULT_TABLE. Streaming it would be unsafe: if a query fails midway, DuckDB's stream ends without an error.
 * `query.fill()` fetches the rows of its input tables, and `takeTurn` waits for a free thread.
 */
export async function runQuery(query: OpenQuery, values: readonly DuckDBValue[], signal: AbortSignal): Promise<void> {
  await interruptibly(query, signal, async () => {
    await query.fill();
    signal.throwIfAborted();
    const types = await typesOfValues(values);
    await takeTurn(signal, () => query.connection.run(`create temp table ${RESULT_TABLE} as ${query.sql}`, [...values], types));
  });
}

/** Runs `work`, and interrupts DuckDB and file fetches when the signal aborts. */
export async function interruptibly<Result>(
  { connection, fetching }: OpenQuery,
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result> {
  fetching.signal = signal;
  const stopWatching = interruptOn(signal, connection);
  try {
    const result = await work();
    signal.throwIfAborted();
    return result;
  } finally {
    stopWatching();
  }
}

export const notesOf = ({ tables, notes }: OpenQuery): string[] => [...tables.flatMap(notesOfTable), ...notes];

export async function streamResult(query: OpenQuery, columns: readonly ResultColumn[], signal: AbortSignal): Promise<SqlAnswer> {
  const { connection } = query;
  const result = await connection.stream(`from ${RESULT_TABLE}`);
  // Keep the query's column names, because RESULT_TABLE renames duplicates.
  const typed = columns.map(({ name }, i) => ({ name, type: result.columnType(i) }));
  const parquet = (): AsyncIterable<Buffer> => parquetOf(query, RESULT_TABLE, typed);
  return { command: 'SELECT', columns: typed, rows: batchesOf(result, signal), parquet, notes: notesOf(query) };
}

async function* batchesOf(result: DuckDBResult, signal: AbortSignal): AsyncGenerator<DuckDBValue[][]> {
  for (;;) {
    signal.throwIfAborted();
    const chunk = await result.fetchChunk();
    if (!chunk || chunk.rowCount === 0) return;
    yield chunk.getRows();
  }
}
