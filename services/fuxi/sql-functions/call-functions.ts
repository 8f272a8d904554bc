/** Serves DuckDB's calls of user-defined functions (UDFs) by running each function's program as a subprocess. */
import type { DuckDBConnection, DuckDBDataChunk, DuckDBType, DuckDBValue, DuckDBVector } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import type { SqlFunction } from '../query-contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { declareFunctions } from './declare-functions.ts';
import { FunctionProgram, wrongResult } from './function-program.ts';
import { startProgram } from './start-program.ts';
import { loadValueCodecs, type ValueCodec } from './value-codecs.ts';

export interface ServedFunctions {
  /** Throws the function's own error if that made DuckDB fail. Otherwise rethrows `error`. */
  explain(this: void, error: unknown): Promise<never>;
  /** Runs `work`, which tries the query on made-up rows. Meanwhile each function gives null, and no program sees those rows. */
  withoutCalls<T>(work: () => Promise<T>): Promise<T>;
  close(): Promise<void>;
}

/** Each function's subprocess starts on its first call. @param directory where the FIFOs are created */
export async function serveFunctionCalls(
  connection: DuckDBConnection,
  functions: readonly SqlFunction[],
  services: RunnerServices,
  log: AttemptLog,
  directory: string,
): Promise<ServedFunctions> {
  const codecOf = await loadValueCodecs();
  const programs = new Map<string, FunctionProgram>();
  let failed: { error: unknown; program: FunctionProgram } | undefined;
  let isSuspended = false;
  await declareFunctions(connection, functions, (udf, rows, results) => {
    if (isSuspended) {
      for (let i = 0; i < rows.rowCount; i++) results.setItem(i, null);
      return results.flush();
    }
    const program = programs.get(udf.name) ?? new FunctionProgram(udf, startProgram(udf, services, directory));
    programs.set(udf.name, program);
    try {
      evaluateRows(program, udf, rows, results, codecOf);
    } catch (error) {
      failed = { error, program };
      throw error;
    }
  });
  return {
    async explain(error) {
      throw failed && messageOf(error).includes(messageOf(failed.error)) ? await failed.program.explain(failed.error, log) : error;
    },
    withoutCalls(work) {
      isSuspended = true;
      return work().finally(() => {
        isSuspended = false;
      });
    },
    async close() {
      await Promise.all([...programs.values()].map((program) => program.close()));
    },
  };
}

function evaluateRows(
  program: FunctionProgram,
  udf: SqlFunction,
  rows: DuckDBDataChunk,
  results: DuckDBVector,
  codecOf: (type: DuckDBType) => ValueCodec,
): void {
  const columns = udf.parameters.map((_, i) => {
    const vector = rows.getColumnVector(i);
    const { write } = codecOf(vector.type);
    return vector.toArray().map((value) => (value === null ? null : write(value)));
  });
  const { read } = codecOf(results.type);
  for (const [i, answer] of program.call(columns, rows.rowCount).entries()) {
    const value: DuckDBValue | undefined = answer === null ? null : read(answer);
    if (value === undefined) throw wrongResult(udf, JSON.stringify(answer));
    results.setItem(i, value);
  }
  results.flush();
}
