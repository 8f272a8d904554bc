import { type DuckDBConnection, DuckDBInstance, type DuckDBValue } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { describeQuery } from '../../../../services/odps/engine/describe-query.ts';
import { inlineParameters } from '../../../../services/odps/stages/inline-parameters.ts';

let connection: DuckDBConnection;
beforeAll(async () => {
  connection = await (await DuckDBInstance.create(':memory:')).connect();
});
afterAll(() => connection.closeSync());

const rowsOf = async (sql: string, values: DuckDBValue[] = []) =>
  (await connection.runAndReadAll(sql, values)).getRows().map((row) => row.map(String));

test('a query with values gives the same rows as one with parameters', async () => {
  const { DuckDBDateValue, DuckDBDecimalValue, DuckDBBlobValue } = await import('@duckdb/node-api');
  const cases: [string, DuckDBValue[]][] = [
    ['select $1::int + 1 as next, $2 as text', [6, 'it\'s "$1" and {"class":"PARAMETER"}']],
    ['select * from range(10) t(n) where n > $2 order by n desc limit $1', [3, 4]],
    [
      'select $1::date + 1, $2::decimal(10,2) * 2, $3::blob',
      [new DuckDBDateValue(20_000), new DuckDBDecimalValue(125n, 10, 2), new DuckDBBlobValue(Buffer.from([0, 39, 255]))],
    ],
    ['select coalesce($1::int, 7), $1 is null', [null]],
    ["select '$1', $1::bigint", [2n ** 62n]],
  ];
  for (const [sql, values] of cases) {
    const { parameters } = await describeQuery(connection, sql);
    expect(await rowsOf(await inlineParameters(connection, sql, parameters, values)), sql).toEqual(await rowsOf(sql, values));
  }
});
