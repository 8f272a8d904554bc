import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TableColumn } from '../../../../services/datasets/contract.ts';
import { type Database, openDatabase } from '../../../../services/datasets/duckdb/database.ts';
import { LocalFiles } from '../../../../services/datasets/duckdb/local-files.ts';
import { openPlanner, type Planner } from '../../../../services/datasets/duckdb/planner.ts';
import { derivePushdown } from '../../../../services/datasets/duckdb/query-reads.ts';
import type { ParquetFile } from '../../../../services/datasets/parquet/parquet-pieces.ts';
import { sparseTable } from '../../../../services/datasets/parquet/sparse-parquet.ts';

/** Three groups of two rows, with a page index between the last group and the footer. pyarrow wrote it. */
const WITH_PAGE_INDEX = gunzipSync(
  Buffer.from(
    'H4sIAAAAAAACA52UvU7jQBDHx7sb4yJFEt2MvNIWblgFKUT5MlWakxAVBbo3sLhIoQB84b7KK/IA9wB5AAqqq6iuvOIKRHW6goLiSkoKSnZMYkdAzAkXs+sZ//33b2fkvb' +
      'fvuqgwwmjXLdCA/PLmKwI2sNFy1Rr66AMIl1SeJ4VLhRgudJxOOlnslmqWvMTcQ77Gq5fF/v96qblH5TVegyzGqzW6LnQYLM7ObfPjE5pgwzr77BGRdDh0H6UDUSjlKmWP' +
      'Q/+xUhXKyirlgEO8lDa0jQNilaEzL9tqCvhuJvLCVC4XbmVeuFJ5AZUexhD6J/vj0WGCyiXWRSgO3gNW3UYdJYejddg1TkhVPdQtC8ZpYvBrmh9DIEUppXbbBqY4teIoCZ' +
      'rPZOt10NwGh8qNrLlluOFrZgO6WcM39L2CO8Bm1blZ9imZ3ZjG9syzX80WNF0ruCfPvY8CvXjjtwAN/algG+ivR8oGboHVLDNhrz1TdLJoL9M8zZbSzAIkmvqlNFNpL8UD' +
      'Tp8H5QWcH4zz289xrr1ynltpz6Up5qsYOuZ5mi3luWCeu3KeK2VP1QNPzOP7As8/5vm5lvOcS+ZpRmky+fBp9HFzP003k8nk+Ev0eTQ5OTg+inpb7U67q1tuLnk0f7lO7L' +
      'k/4T3k3NTlDgUAAA==',
    'base64',
  ),
);
const COLUMNS = [
  { name: 'id', type: 'BIGINT' },
  { name: 'name', type: 'VARCHAR' },
];

let directory: string;
let database: Database;
let planner: Planner;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-sparse-'));
  database = await openDatabase({ threads: 1, memoryMiB: 128, directories: [directory], spillDirectory: '' });
  planner = await openPlanner(directory);
});
afterAll(async () => {
  database?.close();
  planner?.close();
  await rm(directory, { recursive: true, force: true });
});

/** A file of DuckDB with groups of 2,048 rows. There are few names, so that they are in a dictionary with a Bloom filter. */
async function written(rows: number, name = "'a' || range % 100"): Promise<Buffer> {
  const path = join(directory, 'written.parquet');
  const query = `select range as id, ${name} as name from range(${rows})`;
  await database.connection.run(`copy (${query}) to '${path}' (row_group_size 2048)`);
  return readFile(path);
}

function fileOf(bytes: Buffer, path: string): ParquetFile {
  async function* read(start: number, length: number) {
    yield bytes.subarray(start, start + length);
  }
  return { path, size: bytes.length, isCompressed: false, read };
}

const localFiles = async (): Promise<LocalFiles> => new LocalFiles(await mkdtemp(join(directory, 'files-')), 0);

/** Asks a table of these files, of which only the needed parts are fetched. */
async function ask(files: readonly Buffer[], sql: string, { rowGroups, columns = COLUMNS, planned = sql }: AskOptions = {}) {
  const used = (await localFiles()).begin();
  const tables = files.map((bytes, i) => fileOf(bytes, `/w/${i}.parquet`));
  const table = sparseTable(database.connection, 't', tables, columns, { used, ...(rowGroups ? { rowGroups } : {}) });
  const reads = await derivePushdown(planner, database.connection, planned, [table]);
  const { fetch, ...parts } = await table.choose(reads.get('t')!);
  await fetch();
  const answer = await database.connection.runAndReadAll(sql);
  await used.end();
  return { ...parts, rows: answer.getRows() };
}

interface AskOptions {
  rowGroups?: [file: number, first: number, count: number][];
  columns?: TableColumn[];
  /** The query for which the table is fetched. @default the one that is asked */
  planned?: string;
}

test('of a query with a limit, only the first rows are fetched', async () => {
  const file = await written(40_000, "array_to_string([hash(range, i) for i in generate_series(40)], '')");
  const many = await ask([file, file, file], 'select * from t limit 5 offset 2');
  expect(many.rows.map(([id]) => id)).toEqual([2n, 3n, 4n, 5n, 6n]);
  expect(new Set(many.rowGroups.map(({ file }) => file)).size).toBe(1);
  expect(many.rowGroups.length).toBeLessThan(20);
  expect((await ask([file, file], 'select count(*) from (select * from t limit 60000)')).rows).toEqual([[60_000n]]);
  expect((await ask([file, file], 'select id from t order by id desc limit 1')).rows).toEqual([[39_999n]]);
});

test('a column that was not fetched can not be read', async () => {
  const file = await written(100);
  expect((await ask([file], 'select count(*) from t', { planned: 'select max(id) from t' })).rows).toEqual([[100n]]);
  await expect(ask([file], 'select max(name) from t', { planned: 'select max(id) from t' })).rejects.toThrow('name was not fetched');
});

test('columns may differ only in capitals, and their names may have commas', async () => {
  const path = join(directory, 'named.parquet');
  await database.connection.run(`copy (select 1 as a, {'x': 2} as "b, c", 3 as "b") to '${path}'`);
  const file = await readFile(path);
  const columns = ['b', 'b, c'].map((name) => ({ name, type: name === 'b' ? 'INTEGER' : 'STRUCT(x INTEGER)' }));
  expect((await ask([file], 'select b from t', { columns })).rows).toEqual([[3]]);
  expect((await ask([file], 'select ("b, c").x from t', { columns })).rows).toEqual([[2]]);
});

test('rows tell their position in the table', async () => {
  const file = await written(40_000);
  const places: TableColumn[] = [
    { name: 'file', type: 'BIGINT', key: 'file_index', isVirtual: true },
    { name: 'row', type: 'BIGINT', key: 'file_row_number', isVirtual: true },
  ];
  const columns: TableColumn[] = [{ name: 'number', type: 'BIGINT', key: 'id' }, ...places];
  const sql = 'select file, row from t where number = 30000 order by all';
  const rowGroups: AskOptions['rowGroups'] = [
    [1, 0, 20],
    [2, 3, 17],
  ];
  expect((await ask([file, file, file], sql, { columns, rowGroups })).rows).toEqual([
    [1n, 30_000n],
    [2n, 30_000n],
  ]);
});

test('a file that ends too early is refused', async () => {
  const file = await written(5_000);
  const cut = fileOf(file, '/w/cut.parquet');
  const used = (await localFiles()).begin();
  async function* read(start: number, length: number) {
    yield file.subarray(start, start + (start + length === file.length ? length : length - 1));
  }
  const table = sparseTable(database.connection, 't', [{ ...cut, read }], COLUMNS, { used });
  const { fetch } = await table.choose({ filters: [new Map()], rowsMax: 5_000 });
  await expect(fetch()).rejects.toMatchObject({ code: 'InputCorrupt', message: expect.stringContaining('/w/cut.parquet ends before') });
});

describe('a reader that gets some row groups', () => {
  const RANGE = 'select count(*), min(id), max(id), count(distinct name) from t';

  test.each<[string, NonNullable<AskOptions['rowGroups']>, unknown[]]>([
    ['the first', [[0, 0, 1]], [2048n, 0n, 2047n, 100n]],
    ['some in the middle', [[0, 3, 2]], [4096n, 6144n, 10239n, 100n]],
    ['the last, which is shorter', [[0, 19, 1]], [1088n, 38912n, 39999n, 100n]],
    ['all', [[0, 0, 20]], [40000n, 0n, 39999n, 100n]],
    [
      'several ranges',
      [
        [0, 0, 1],
        [0, 18, 2],
      ],
      [5184n, 0n, 39999n, 100n],
    ],
    [
      'of two files',
      [
        [0, 19, 1],
        [1, 0, 1],
      ],
      [3136n, 0n, 39999n, 100n],
    ],
    ['none', [], [0n, null, null, 0n]],
  ])('knows no others: %s', async (_, rowGroups, expected) => {
    const file = await written(40_000);
    expect((await ask([file, file], RANGE, { rowGroups })).rows).toEqual([expected]);
  });

  test('fetches only those', async () => {
    const file = await written(40_000);
    const [all, one] = [await ask([file], 'select sum(id) from t'), await ask([file], 'select sum(id) from t', { rowGroups: [[0, 4, 1]] })];
    expect(one.bytes).toBeGreaterThan(0);
    expect(one.bytes).toBeLessThan(all.bytes / 10);
  });

  test('finds rows by a Bloom filter', async () => {
    const file = await written(40_000);
    expect((await ask([file], "select count(*) from t where name = 'a7'", { rowGroups: [[0, 1, 1]] })).rows).toEqual([[20n]]);
    expect((await ask([file], "select count(*) from t where name = 'a55x'", { rowGroups: [[0, 1, 1]] })).rows).toEqual([[0n]]);
  });

  test('reads files with a page index', async () => {
    expect((await ask([WITH_PAGE_INDEX], 'from t', { rowGroups: [[0, 1, 1]] })).rows).toEqual([
      [2n, 'a2'],
      [3n, 'a3'],
    ]);
  });

  test.each<[string, (file: Buffer) => Buffer, string]>([
    ['encrypted', (file) => Buffer.concat([file.subarray(0, -4), Buffer.from('PARE')]), 'it is encrypted'],
    ['of another kind', () => Buffer.from('id,name\n1,Ann\n'), 'it does not end as a Parquet file'],
    ['cut off at its beginning', (file) => file.subarray(-40), 'its description is not complete'],
    ['with a damaged footer', (file) => Buffer.from(file).fill(0xff, file.length - 100, file.length - 8), 'its description is damaged'],
    ['with fewer row groups', (file) => file, 'it has 3 row groups, and not 9'],
  ])('refuses a file %s', async (_, change, problem) => {
    await expect(ask([change(WITH_PAGE_INDEX)], 'from t', { rowGroups: [[0, 8, 1]] })).rejects.toMatchObject({
      code: 'InputCorrupt',
      message: expect.stringMatching(new RegExp(`/w/0.parquet .*${problem}`)),
    });
  });
});
