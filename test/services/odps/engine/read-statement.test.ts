import { DuckDBInstance } from '@duckdb/node-api';
import { expect, test } from 'vitest';
import { readStatement } from '../../../../services/odps/engine/read-statement.ts';

test('a statement with ten times the rows takes about ten times as long to read', async () => {
  const instance = await DuckDBInstance.create(':memory:');
  const connection = await instance.connect();
  const read = async (rows: number): Promise<number> => {
    const values = Array.from({ length: rows }, (_, i) => `(${i}, 'naïve ${i}', 1.5)`);
    const started = performance.now();
    await readStatement(connection, `select * from (values ${values.join(', ')}) t join 'pangu://test/names.csv' using (col0)`);
    return performance.now() - started;
  };
  await read(1_000);
  const short = await read(1_000);
  expect(await read(10_000)).toBeLessThan(40 * short);
  connection.closeSync();
  instance.closeSync();
});

test.each([
  ['with orders as (select 1) from orders', []],
  ['with orders as (from orders) from orders', ['orders']],
  ['with a as (from b), b as (from a) from b', ['b']],
  ['with "A" as (select 1) from a, sales.a x', ['sales.a']],
  ['from (with a as (select 1) from a) x, a', ['a']],
  ['with a as (select 1) select (from a) union all from (with b as (from a) from b)', []],
  ['with recursive a as (select 1 union from a) from a', []],
  ['with recursive a as (from a union from a) from a', ['a']],
])('the name of a CTE is not looked up in the catalogue: %s', async (sql, names) => {
  const instance = await DuckDBInstance.create(':memory:');
  const connection = await instance.connect();
  expect((await readStatement(connection, sql)).names).toEqual(names);
  connection.closeSync();
  instance.closeSync();
});
