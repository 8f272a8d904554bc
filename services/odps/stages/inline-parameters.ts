import type { DuckDBConnection, DuckDBType, DuckDBValue } from '@duckdb/node-api';
import { deserializeSql, parseSql, quoted, serializeSql } from '../../datasets/client.ts';
import { typesOfValues } from '../engine/types-of-values.ts';

/** Matches a parameter in DuckDB's serialised syntax tree. Quotes in strings are escaped there, so no user's string can match. */
const PARAMETER = /\{"class":"PARAMETER","type":"VALUE_PARAMETER","alias":"(?:[^"\\]|\\.)*","query_location":\d+,"identifier":"(\d+)"\}/g;
const PARAMETER_LIST = /"named_param_map":\[[^\]]*\]/g;

/** Inlines the values of parameters such as `$1`, for a query that runs as a job. DuckDB itself parses and regenerates the SQL. */
export async function inlineParameters(
  connection: DuckDBConnection,
  sql: string,
  types: readonly DuckDBType[],
  values: readonly DuckDBValue[],
): Promise<string> {
  if (values.length === 0) return sql;
  const { DuckDBTypeId } = await import('@duckdb/node-api'); // already loaded, since there is a connection
  const constants = await Promise.all(
    values.map((value, i) => constantOf(connection, value, types[i]!.typeId === DuckDBTypeId.ANY ? undefined : types[i])),
  );
  const filled = (await serializeSql(connection, sql))
    .replace(PARAMETER, (_, number: string) => constants[Number(number) - 1]!)
    .replace(PARAMETER_LIST, '"named_param_map":[]');
  return deserializeSql(connection, filled);
}

/** Serialises a value as a node of DuckDB's syntax tree. @param type undefined to use the value's own type */
async function constantOf(connection: DuckDBConnection, value: DuckDBValue, type: DuckDBType | undefined): Promise<string> {
  const given = type ? `cast($1 as ${type})` : '$1';
  const result = await connection.runAndReadAll(
    `select cast(${given} as varchar), typeof(${given})`,
    [value],
    await typesOfValues([value]),
  );
  const [text, exactType] = result.getRows()[0]!;
  const literal = `select cast(${text === null ? 'null' : quoted(String(text))} as ${exactType})`;
  const { statements } = await parseSql(connection, literal);
  return JSON.stringify((statements![0]!.node.select_list as unknown[])[0]);
}
