import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { traceKeys } from '../../../activities/fuxi/plan/trace-keys.ts';
import { followLooseColumns } from '../../../services/connections/core/merge-keys.ts';
import type { LooseColumn } from '../../../services/connections/keys-contract.ts';
import { mapRows } from '../../../services/datasets/duckdb/row-mapping.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { linkQueries } from '../../../services/fuxi/sql/link-queries.ts';
import type { SqlPlanner } from '../../../services/fuxi/sql-contract.ts';
import { nameJobTables } from '../../../services/odps/stages/name-job-tables.ts';

let database: DuckDBInstance;
let connection: DuckDBConnection;
beforeAll(async () => {
  database = await DuckDBInstance.create();
  connection = await database.connect();
});
afterAll(() => {
  connection.closeSync();
  database.closeSync();
});

const services = { sql: { mapRows: (sql, traced) => mapRows(connection, sql, traced) } as SqlPlanner };
const loose: LooseColumn[] = [
  { name: 'Sku', ignoresCase: true, ignoresPadding: true, uniqueWith: [] },
  { name: 'email', ignoresCase: true, ignoresPadding: true, uniqueWith: ['shop'] },
  { name: 'route', ignoresCase: false, ignoresPadding: true, uniqueWith: [], isTrimmed: true },
];

it.each<[sql: string, key: string[], followed: string[], warnings: number, query?: string]>([
  ['from input', ['sku'], ['Sku'], 0],
  ['select i.sku as Item from input i', ['ITEM'], ['item'], 0],
  ['with a as (select sku as code from input) select code as item from a', ['item'], ['item'], 0],
  ['from input', ['item'], ['item'], 0, 'select `sku` as `item` from items'],
  ['select shop as s, email as e from input', ['s', 'e'], ['e'], 0],
  ['select email as e from input', ['e'], [], 0],
  ['select id as item, sku from input', ['item'], [], 0],
  ['select route || id as item from input', ['item'], [], 0],
  ['select md5(shop || email) as item from input', ['item'], [], 1],
  ['select sku as item from (select md5(sku) as sku from input)', ['item'], [], 1],
  ['select other.sku as item from input join other using (id)', ['item'], [], 1],
])('follows or warns of a key that ignores case: %s by %s', async (sql, key, followed, warningCount, query) => {
  for (const [task, to] of [
    ['copy', {}],
    ['copy.export', { connection: 'other' }],
  ] as const) {
    const input = { connection: 'shop', ...(query ? { query } : { table: 'items' }) };
    const parsed = parseJob({ name: 'job', tasks: { copy: { input, run: { sql }, output: { ...to, table: 't', key } } } });
    const linked = parsed.ok ? await linkQueries(parsed.job, nameJobTables, async () => ({ connection, close() {} })) : parsed;
    if (!linked.ok) throw new Error(JSON.stringify(linked.problems));
    const { columns, warnings } = followLooseColumns(key, (await traceKeys(services, linked.job))?.[task], loose);
    expect(columns.map(({ name }) => name)).toEqual(followed);
    expect(warnings).toHaveLength(warningCount);
  }
});

it('warns if a primary key that ignores case has no trace in the key', () => {
  const warningsOf = (key: string) => followLooseColumns([key], [], [{ ...loose[0]!, isPrimary: true }]).warnings;
  expect([warningsOf('sku'), warningsOf('item')]).toEqual([[], [expect.stringContaining('in Sku')]]);
});
