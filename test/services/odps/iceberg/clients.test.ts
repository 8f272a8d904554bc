import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { DuckDBInstance } from '@duckdb/node-api';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parseType, typeSql } from '../../../../services/base/column-type.ts';
import { messageOf } from '../../../../services/base/errors.ts';
import { newId } from '../../../../services/base/ids.ts';
import { storedType } from '../../../../services/base/stored-type.ts';
import type { TableRows } from '../../../../services/fuxi/tables-contract.ts';
import { createSqlTables } from '../../../../services/odps/client.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { castFile, cellsQuery, columnsWithout, openPeer, selectionOf, typedTable } from '../../../helpers/typed-tables.ts';
import { pythonPackages } from '../postgres/python-packages.ts';
import { type CatalogueUnderTest, openCatalogue } from './open-catalogue.ts';

/** The real pyiceberg reads tables. Where it can't be had, the tests are skipped. */
const run = promisify(execFile);
const TYPES = {
  amount: ["'-1.25'::decimal(10, 2)", '-1.25'],
  total: ["'12345678901234567890123456789012345678'::hugeint", '12345678901234567890123456789012345678'],
  day: ["'0999-03-04'::date", '0999-03-04'],
  at: ["'1969-12-31 23:59:59.999999'::timestamp", '1969-12-31 23:59:59.999999'],
  zoned: ["'2024-01-01 10:00:00+02'::timestamptz", '2024-01-01 08:00:00+00:00'],
  time: ["'10:00:00.5'::time", '10:00:00.500000'],
  id: ["'00000000-0000-0000-0000-000000000001'::uuid", '00000000-0000-0000-0000-000000000001'],
  json: [`'{"a": 1}'::json`, '{"a": 1}'],
  bytes: ["'b'::blob", "b'b'"],
  tags: ["['a', null]", "['a', None]"],
  place: ["{'name': 'Ä', 'at': [{'x': 1}]}", "{'name': 'Ä', 'at': [{'x': 1}]}"],
  counts: ["map {'a': {'b': 1}}", "[('a', {'b': 1})]"],
} as const;

const generated = typedTable(RUN_SEED);
// pyiceberg shows a null list or map of structs as an empty one.
const GENERATED_COLUMNS = columnsWithout(generated.columns, /(STRUCT|UNION).*\)\[|MAP.*(STRUCT|UNION)/);
const GENERATED_ROWS = selectionOf(`(${generated.rows(1, 2, 3, 4, 5, 6)})`, GENERATED_COLUMNS);

let scratch: string;
let odps: CatalogueUnderTest;
let found: Record<string, unknown>;
let missing: string | undefined;
beforeAll(async () => {
  const packages = await pythonPackages('pyiceberg[pyarrow]').catch((error) => {
    missing = `no pyiceberg: ${messageOf(error)}`;
  });
  if (!packages) return;
  odps = await openCatalogue();
  scratch = await mkdtemp(join(tmpdir(), 'feitian-test-iceberg-'));
  for (const statement of [
    "create table sales as select i::integer as id, 'city ' || i as city, i / 2 as price from range(1, 5) t(i)",
    "update sales set city = 'Oslo' where id = 2",
    'delete from sales where id = 3',
    'alter table sales rename city to town',
    'alter table sales drop price',
    'alter table sales add price text',
    "insert into sales values (9, 'Rome', 'high')",
    "create table days partitioned by (day) as select i::integer as id, date '2024-01-01' + (i % 3)::integer as day from range(6) t(i)",
    `create table types as select ${Object.entries(TYPES).map(([name, [value]]) => `${value} as "${name}"`)}`,
    'create table empty (id integer not null)',
    'create table marked as select range::int as id, md5(range::text) as text from range(130000)',
    'delete from marked where id % 100 = 0',
    'update marked set id = -id where id in (1, 129999)',
    'create table old (id integer)',
    `create table generated as ${GENERATED_ROWS}`,
    "create table ids as select 18446744073709551615::ubigint as id, 4294967295::uinteger as small, interval '-1 microsecond' as gap",
    "insert into ids values (7, 7, '1 day')",
    'create table nanos as select range::int as id, md5(range::text) as text, make_timestamp_ns(range) as at from range(130000)',
    'delete from nanos where id = 1',
  ])
    await odps.ask(statement);
  await publishWithoutIds();
  for (const query of ['select 1 as id, 2 as dropped, 3 as kept', "select 4 as kept, 5 as added, 'x' as id"]) await loadAsJob(query);
  const script = fileURLToPath(new URL('read-tables.py', import.meta.url));
  const env = {
    ...process.env,
    PYTHONPATH: packages,
    CATALOGUE: odps.uri,
    CREDENTIAL: `ann:${odps.secretOf('ann')}`,
    GENERATED: join(scratch, 'generated.parquet'),
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  found = JSON.parse((await run('python3', [script], { env })).stdout);
}, 180_000);
afterAll(async () => {
  await odps?.stop();
  if (scratch) await rm(scratch, { recursive: true });
});

/** Replaces the table `loaded`, which follows the query's columns. */
async function loadAsJob(query: string): Promise<void> {
  const [runId, dataDir] = [newId(), await mkdtemp(join(tmpdir(), 'feitian-test-iceberg-'))];
  const tables = createSqlTables({ db: odps.db, pangu: odps.pangu, dataDir });
  await odps.ask(`create table result as ${query}`);
  const rows = { ...((await tables.read('result')) as TableRows), program: { hash: query, isTyped: true } };
  const load = await tables.load({ destination: { table: 'loaded' }, rows, owner: 'ann' }, `/${runId}`, new AbortController().signal);
  await odps.pangu.publish(runId, [], { tables: (await tables.change([load])).change });
  await odps.ask('drop table result');
  await rm(dataDir, { recursive: true });
}

/** As the first version of Feitian with tables did. */
async function publishWithoutIds(): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-iceberg-'));
  const [local, path] = [join(directory, 'old.parquet'), '/.odps/tables/table-1.parquet'];
  const instance = await DuckDBInstance.create();
  await (await instance.connect()).run(`copy (select 7::integer as id) to '${local}'`);
  instance.closeSync();
  const { size } = await odps.pangu.writeFile(path, await readFile(local));
  await odps.db.execute(sql`insert into odps.table_files (path, bytes, rows, "table") values (${path}, ${size}, 1, 'old')`);
  await rm(directory, { recursive: true });
}

test.for<[string, unknown]>([
  ['tables', 'days empty generated ids loaded marked nanos old sales types'.split(' ').map((name) => `default.${name}`)],
  ['columns', ['id int', 'town string', 'price string']],
  [
    'sales',
    [
      ['1', 'city 1', 'None'],
      ['2', 'Oslo', 'None'],
      ['4', 'city 4', 'None'],
      ['9', 'Rome', 'high'],
    ],
  ],
  ['first', [1, 2, 3, 4].map((id) => [`${id}`, `city ${id}`])],
  ['history', [1, 2, 3, 4, 5, 6, 7]],
  ['found', [['2']]],
  ['day', [1, 4].map((id) => [`${id}`, '2024-01-02'])],
  ['types', [Object.values(TYPES).map(([, text]) => text)]],
  ['without ids', [['7']]],
  [
    'loaded',
    [
      ['1', '2', '3'],
      ['4', '5', 'x'],
    ],
  ],
  ['empty', []],
  ['unsigned', [['18446744073709551615', '4294967295', '-00:00:00.000001']]],
  ['nanoseconds', [0, 2]],
  ['marked', { deleteFiles: 1, sums: [8_449_935_000, 8_365_500_000, 8_365_240_000], count: 128_700 }],
])('pyiceberg reads: %s', ([name, expected], { skip }) => {
  skip(lacks('pyiceberg', missing === undefined), missing);
  expect(found[name]).toEqual(expected);
});

test('pyiceberg gets each value of a generated table exactly', async ({ skip }) => {
  skip(lacks('pyiceberg', missing === undefined), missing);
  const peer = await openPeer();
  onTestFinished(() => peer.close());
  // The tag of a union comes back as an `int`, from which DuckDB casts no union.
  const asStored = GENERATED_COLUMNS.map(
    ({ name, shape }) => `cast(${name} as ${typeSql(storedType(parseType(shape.sql), 'table'))}) as ${name}`,
  );
  const path = join(scratch, 'stored.parquet');
  await peer.connection.run(`copy (select id, ${asStored} from '${join(scratch, 'generated.parquet')}') to '${path}'`);
  const read = await peer.cells(cellsQuery(castFile(path, GENERATED_COLUMNS), GENERATED_COLUMNS));
  expect(read).toEqual(await peer.cells(cellsQuery(`(${GENERATED_ROWS})`, GENERATED_COLUMNS)));
});
