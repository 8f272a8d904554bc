import { randomBytes } from 'node:crypto';
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createRowHash } from '../../../../services/odps/core/row-hash.ts';
import { DISTINCT_VALUES } from '../../../helpers/distinct-values.ts';

let connection: DuckDBConnection;
beforeAll(async () => {
  connection = await (await DuckDBInstance.create()).connect();
});
afterAll(() => connection.closeSync());

/** Hashes each row twice. Each half of the hash must tell the rows apart by itself. */
async function expectDistinctHashes(query: string): Promise<void> {
  const described = (await connection.runAndReadAll(`describe ${query}`)).getRows();
  const columns = described.map(([name, type], id) => ({ id, name: String(name), type: String(type), isPortable: true as const }));
  const hashed = createRowHash(columns, () => randomBytes(8).readBigUInt64LE())(`(from (${query}), range(2) as twice(n))`, 'n');
  const answer = await connection.runAndReadAll(`select count(*) // 2, count(distinct low), count(distinct high) from ${hashed}`);
  const [rows, lows, highs] = answer.getRows()[0]!;
  expect([lows, highs]).toEqual([rows, rows]);
}

it.each(Object.entries(DISTINCT_VALUES))('tells all pairs of values of %s apart', (type, values) => {
  const column = `(${[...values, 'null'].map((value) => `select cast(${value} as ${type})`).join(' union all ')})`;
  return expectDistinctHashes(`from ${column} as a(low), ${column} as b(c0)`);
});

it("tells texts apart that DuckDB's own hash confuses", () =>
  expectDistinctHashes("select 'abcdefg' || a || 'hijklmn' || b as text from range(10) as x(a), range(10) as y(b)"));

it('hashes a thousand columns', () =>
  expectDistinctHashes(`select ${Array.from({ length: 1_000 }, (_, i) => `range = ${i} as c${i}`)} from range(1001)`));
