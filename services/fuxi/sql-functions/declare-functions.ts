/**
 * Registers user-defined functions for all connections of a DuckDB instance. DuckDB can't unregister a function or change its types, so an instance
 * with functions is closed after the query for which it was opened.
 */

import type { DuckDBConnection, DuckDBDataChunk, DuckDBType, DuckDBVector } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import { quotedName } from '../../base/sql-quote.ts';
import type { SqlFunction } from '../query-contract.ts';

/** Evaluates a function for a batch of rows. An error that it throws becomes the message of DuckDB's error. */
export type EvaluateRows = (udf: SqlFunction, rows: DuckDBDataChunk, results: DuckDBVector) => void;

/** Prevents constant folding: DuckDB tries to evaluate calls during planning, and defers them to execution if that throws. */
const refuseToEvaluate: EvaluateRows = () => {
  throw new Error('functions only run in containers');
};

/** Without `evaluate`, the functions can only be used for planning. */
export async function declareFunctions(
  connection: DuckDBConnection,
  functions: readonly SqlFunction[],
  evaluate: EvaluateRows = refuseToEvaluate,
): Promise<void> {
  if (functions.length === 0) return;
  const { DuckDBScalarFunction } = await import('@duckdb/node-api'); // Cheap: with a connection open, it is already loaded.
  for (const udf of functions) {
    const [returnType, ...parameterTypes] = await typesOf(connection, udf);
    // With one variable argument, DuckDB calls a function for a column's whole dictionary: for null, and for values that a filter has removed.
    // So a macro passes each argument twice.
    const isWrapped = evaluate !== refuseToEvaluate;
    const name = isWrapped ? `call ${udf.name}` : udf.name;
    const declared = DuckDBScalarFunction.create({
      name,
      returnType: returnType!,
      parameterTypes: isWrapped ? [...parameterTypes, ...parameterTypes] : parameterTypes,
      // Otherwise DuckDB would not call the function for null arguments.
      specialHandling: true,
      mainFunction(info, rows, results) {
        try {
          evaluate(udf, rows, results);
        } catch (error) {
          info.setError(messageOf(error));
        }
      },
    });
    connection.registerScalarFunction(declared);
    const names = udf.parameters.map((_, i) => `argument_${i}`);
    if (isWrapped) await connection.run(`create macro ${quotedName(udf.name)}(${names}) as ${quotedName(name)}(${[...names, ...names]})`);
  }
}

async function typesOf(connection: DuckDBConnection, { returns, parameters }: SqlFunction): Promise<DuckDBType[]> {
  const types = [returns, ...parameters.map(({ type }) => type)];
  const statement = await connection.prepare(`select ${types.map((type) => `null::${type}`).join(', ')}`);
  const found = types.map((_, i) => statement.columnType(i));
  statement.destroySync();
  return found;
}
