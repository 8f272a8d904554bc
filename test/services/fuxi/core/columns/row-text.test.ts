import { DuckDBInstance } from '@duckdb/node-api';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { rowTextSql } from '../../../../../services/fuxi/core/columns/row-text.ts';
import { seeds } from '../../../../helpers/seeds.ts';

const database = await DuckDBInstance.create();
const connection = await database.connect();
afterAll(() => database.closeSync());

const first = async (sql: string) => (await connection.runAndReadAll(sql)).getRowsJson()[0]![0];

async function textOf(value: string) {
  const columns = [{ name: 'a', type: String(await first(`select typeof(${value})`)) }];
  return first(`select ${rowTextSql('fields', columns)} from (select {a: ${value}} as fields)`);
}

test('two numbers have the same text exactly if they are equal', async () => {
  const digits = fc.constantFrom('0', '1', '10', '100', '0.5', '-0.5', '0.05', '1.5', '10.5', '1.05', '100.001', '-10');
  const type = fc.constantFrom('decimal(6,3)', 'decimal(20,8)', 'decimal(3,3)', 'double', 'bigint', 'utinyint');
  const number = fc.tuple(digits, type).filter(([text, to]) => {
    if (to.endsWith('int')) return /^\d+$/.test(text);
    return to !== 'decimal(3,3)' || Math.abs(Number(text)) < 1;
  });
  const property = fc.asyncProperty(number, number, fc.boolean(), async (a, b, isList) => {
    const texts = [];
    for (const [text, to] of [a, b]) texts.push(await textOf(isList ? `['${text}'::${to}, null]` : `'${text}'::${to}`));
    expect(texts[0] === texts[1]).toBe(Number(a[0]) === Number(b[0]));
  });
  await fc.assert(property, { numRuns: seeds(1_000) });
});

test.each([
  ['null::int', 'null::varchar', true],
  ["timestamp '2026-01-01 10:00:00.5'", "timestamp_ns '2026-01-01 10:00:00.5'", true],
  ["date '2026-01-01'", "timestamp '2026-01-01'", false],
  ["'a'::enum('a', 'b')", "'a'", true],
  ['1.5::float', '1.5', true],
  ['0.1::float', '0.1::double', false],
  ['1e20', '1e200', false],
  ['5', "'5'", false],
  ["'1.50'", "'1.5'", false],
  ["{n: 1, t: '1.50'}", "{n: 1, t: '1.5'}", false],
  ["'NULL'", 'null::varchar', false],
  ["['a, b']", "['a', 'b']", false],
  ["timestamp '2026-01-01'", "timestamptz '2026-01-01 00:00:00Z'", false],
])('%s and %s have the same text: %s', async (a, b, isSame) => {
  expect((await textOf(a)) === (await textOf(b))).toBe(isSame);
});

test('the text stays as it is, because its hashes are stored', async () => {
  expect([await textOf('1.50'), await textOf("[date '2026-01-01']"), await textOf("'it''s'")]).toEqual([
    "{'a': NUMBER 1.5}",
    "{'a': 'DATE[] [2026-01-01]'}",
    "{'a': 'VARCHAR it\\'s'}",
  ]);
});
