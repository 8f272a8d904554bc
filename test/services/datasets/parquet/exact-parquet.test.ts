import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Database, openDatabase, quoted } from '../../../../services/datasets/client.ts';
import { exactRows } from '../../../../services/datasets/parquet/exact-parquet.ts';

let directory: string;
let database: Database;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-exact-'));
  database = await openDatabase({ threads: 1, memoryMiB: 64, directories: [directory], spillDirectory: '' });
});
afterAll(async () => {
  database?.close();
  await rm(directory, { recursive: true, force: true });
});

test('sums of long integers keep all digits in Parquet', async () => {
  const { connection } = database;
  const path = quoted(join(directory, 'x.parquet'));
  const sql = `select sum(9007199254740993) as "the ""sum""", [sum(-9007199254740993)] as list, 'x' as "HUGEINT"`;
  await connection.run(`copy (from ${await exactRows(connection, `query(${quoted(sql)})`)}) to ${path} (format parquet)`);
  const read = await connection.runAndReadAll(`select "the ""sum"""::varchar, list::varchar, "HUGEINT" from ${path}`);
  expect(read.getRows()).toEqual([['9007199254740993', '[-9007199254740993]', 'x']]);
  expect(await exactRows(connection, 'query($$select 1 as a$$)')).toBe('query($$select 1 as a$$)');
});
