import { MockActivityEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { jobDirectory } from '../../../../services/fuxi/contract.ts';
import { createSqlTables } from '../../../../services/odps/client.ts';
import { removeLeftovers } from '../../../../services/odps/store/remove-leftovers.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { type PublishingUnderTest, startPublishing } from '../publishing-under-test.ts';

let jobs: PublishingUnderTest;
beforeAll(async () => {
  jobs = await startPublishing();
  await jobs.ask('create table strict (id bigint not null, amount decimal(9, 2), day date) partitioned by (day)');
  await jobs.ask('create table flat (id bigint)');
  await jobs.ask('create view seen as from flat');
});
afterAll(() => jobs?.stop());

const day = (table: string, value: string) => ({ table, partition: { day: value } });

test('the first load creates a partitioned table, and a later one replaces only its partition', async () => {
  const into = (value: string) => ({ table: 'Sales', partition: { day: value, region: '007' } });
  await jobs.runJob(
    into('2026-01-31'),
    "select 'Oslo' as city, 1.50 as total",
    "select 2.25 as total, 'Rome' as city",
    'select 3.00 as total',
  );
  expect((await jobs.ask('from sales')).columns).toEqual(['city VARCHAR', 'total DECIMAL(3,2)', 'day DATE', 'region VARCHAR']);
  await jobs.runJob(into('2026-02-01'), "select 'Bern' as CITY, date '2026-02-01' as day");
  await jobs.runJob(into('2026-01-31'), "select 'Oslo' as city, 4 as total");
  expect(await jobs.linesOf('from sales')).toEqual(['Bern null 2026-02-01 007', 'Oslo 4.00 2026-01-31 007']);
  expect(await jobs.linesOf("select city from sales where day = '2026-02-01'")).toEqual(['Bern']);
  expect(await jobs.linesOf('select city from sales at (version => 1)')).toEqual(['Oslo', 'Rome', 'null']);
  await jobs.runJob(into('2026-01-31'));
  expect(await jobs.linesOf('select city from sales')).toEqual(['Bern']);
  expect((await jobs.store.read(['sales']))[0]).toMatchObject({
    owner: 'ann',
    version: 4,
    files: [{ rows: 1, partition: ['2026-02-01', '007'], ranges: { 1: { min: 'Bern', max: 'Bern', nulls: 0 } } }],
  });
});

test.each([
  ['date', '2026-1-5'],
  ['timestamp', '2026-01-05T10:00:00'],
  ['decimal(5, 2)', '1.5'],
  ['boolean', 'TRUE'],
  ['text', "it's a/b=c %20"],
  ['text', ''],
  ['text', 'NULL'],
])('a load and an insert agree on the partition %s %j', async (type, value) => {
  await jobs.ask('drop table if exists agreed');
  await jobs.ask(`create table agreed (n integer, day ${type}) partitioned by (day)`);
  await jobs.ask('insert into agreed values (1, $1::text), (0, null)', value);
  await jobs.runJob(day('agreed', value), 'select 2 as n');
  expect(await jobs.linesOf('select n from agreed')).toEqual(['0', '2']);
  await jobs.ask(`insert overwrite agreed partition (day = '${value.replaceAll("'", "''")}') select 3`);
  expect(await jobs.linesOf('select n from agreed')).toEqual(['0', '3']);
});

test('values keep their types, also where files differ', async () => {
  const values =
    "[{'a': 1.5, 'b': [null, 'x']}] as nested, map {1: 'a'} as m, timestamp_ns '2026-01-01 00:00:00.123456789' as t, 'a'::blob as b, chr(0) as z";
  await jobs.runJob({ table: 'typed' }, `select ${values}`);
  await jobs.runJob({ table: 'typed' }, `select ${values}`, 'select null as nested, null as m, null as t');
  expect(await jobs.linesOf(`from typed except select ${values}`)).toEqual(['null null null null null']);
  await jobs.runJob({ table: 'flat' }, 'select 9007199254740993 as id', 'select 2::double as id');
  expect(await jobs.linesOf('from flat')).toEqual(['2', '9007199254740993']);
});

test.each([
  [
    day('strict', '2026-01-01'),
    'select 1 as id, 2 as other',
    'set "newColumns": "add" in the output, leave it out of the rows, or run: alter table "strict" add "other" INTEGER',
    true,
  ],
  [day('strict', '2026-01-01'), 'select 1.5 as amount', 'the column id of the table strict is not null, but the rows lack it', true],
  [day('strict', 'soon'), 'select 1 as id', 'soon does not fit into the column day', true],
  [{ table: 'strict', partition: { month: '1' } }, 'select 1 as id', 'is partitioned by day, not by month', true],
  [{ table: 'strict' }, 'select 1 as id', 'is partitioned by day, which the rows lack', true],
  [day('flat', '2026-01-01'), 'select 1 as id', 'has no partitions', true],
  [{ table: 'seen' }, 'select 1 as id', 'seen is a view', true],
  [{ table: 'nowhere.t' }, 'select 1 as id', 'create schema nowhere', true],
  [{ table: 'a/b' }, 'select 1 as id', "a table can't be named", true],
  [day('fresh', '2026-02-31'), 'select 1 as id', '2026-02-31 does not fit', true],
  [day('fresh', '1'), 'select [1] as day', "can't be partitioned by day", true],
  [day('strict', '2026-01-01'), 'select 1 as id, 1.005 as amount', '1.005 does not fit into the column amount', false],
  [day('strict', '2026-01-01'), 'select [1] as id', 'does not fit into the column id', false],
  [day('strict', '2026-01-01'), 'select null::bigint as id', 'null does not fit into the column id', false],
  [day('strict', '2026-01-01'), "select 1 as id, '2026-01-02' as day", 'a row has day = 2026-01-02', false],
  [day('strict', '2026-01-01'), 'select 1 as id, null::date as day', 'a row has day = null', false],
])('%j refuses the rows of %s', async (destination, query, message, isKnownEarly) => {
  const rows = await jobs.rowsOf('refused', [query]);
  const problem = await jobs.sqlTables.loadProblem(destination, rows.columns);
  expect(problem).toEqual(isKnownEarly ? expect.stringContaining(message) : undefined);
  const failure = { type: 'InvalidJob', nonRetryable: true, message: expect.stringContaining(message) };
  await expect(jobs.loadRows('refused', destination, rows)).rejects.toMatchObject(failure);
});

test.each([
  ['decimal(38, 9)', '10.5', '3.3333333333333333::decimal(38, 16)', 'DECIMAL(38,16)'],
  ['decimal(9, 2)', '1234567.25', '1.005', 'DECIMAL(10,3)'],
  ['decimal(38, 2)[]', '[10.25]', '[0.125::decimal(38, 3)]', 'DECIMAL(38,3)[]'],
  ['hugeint', '7', '0.5::decimal(38, 1)', 'DECIMAL(38,1)'],
  ['integer', '7', '5000000000', 'BIGINT'],
  ['date', "date '2026-01-01'", "timestamp '2026-01-01 10:00:00'", 'TIMESTAMP'],
  ['integer', '7', "'seven'", 'VARCHAR'],
])('the advice for a column of the type %s keeps %s and makes %s fit', async (type, stored, added, wider) => {
  await jobs.ask('drop table if exists widened');
  await jobs.ask(`create table widened (v ${type}, day text) partitioned by (day)`);
  await jobs.ask(`insert into widened values (${stored}, 'first')`);
  const load = () => jobs.runJob(day('widened', 'second'), `select ${added} as v`);
  const statement = `alter table "widened" alter "v" type ${wider}`;
  await expect(load()).rejects.toThrow(`or run: ${statement}`);
  await jobs.ask(statement);
  await load();
  const expected = await jobs.linesOf(`select (${stored})::${wider} union all select (${added})::${wider}`);
  expect(await jobs.linesOf('select v from widened')).toEqual(expected);
});

test.each([
  ['decimal(38, 20)', `${'9'.repeat(30)}::decimal(38, 0)`],
  ['double', '9007199254740993'],
])('a number that no type holds together with those of %s gets no advice to alter the table', async (type, added) => {
  await jobs.ask('drop table if exists narrow');
  await jobs.ask(`create table narrow (v ${type})`);
  await expect(jobs.runJob({ table: 'narrow' }, `select ${added} as v`)).rejects.toThrow(
    /does not fit .* Convert the value in the task\.$/,
  );
});

test('files are checked themselves, whatever their merged columns say', async () => {
  const to = day('strict', '2026-01-01');
  await expect(jobs.load('own', to, 'select 1 as id', 'select 2 as amount')).rejects.toThrow('some rows have no value for it');
  const rows = await jobs.rowsOf('own', ['select 1 as id, 2 as other']);
  await expect(jobs.loadRows('own', to, { ...rows, columns: rows.columns.slice(0, 1) })).rejects.toThrow('has no column other');
  await jobs.pangu.writeFile(rows.files[0]!.path, 'not Parquet at all');
  await expect(jobs.loadRows('own', to, { ...rows, columns: [] })).rejects.toMatchObject({
    type: 'InputCorrupt',
    message: expect.stringContaining(rows.files[0]!.path),
  });
});

test('without columns, only the destination is checked', async () => {
  expect(await jobs.sqlTables.loadProblem(day('fresh', '2026-01-01'))).toBeUndefined();
  expect(await jobs.sqlTables.loadProblem(day('flat', '2026-01-01'))).toContain('has no partitions');
  const withoutDatabase = createSqlTables({ db: undefined, pangu: jobs.pangu, dataDir: '' });
  expect(await withoutDatabase.loadProblem({ table: 'flat' })).toContain('FEITIAN_DATABASE_URL');
});

test('a table that a job reads can be loaded into another, also after a column was renamed', async () => {
  await jobs.ask('create table renamed as select 7 as old');
  await jobs.ask('alter table renamed rename old to id');
  const rows = await jobs.sqlTables.read('public.Renamed');
  if (!rows || 'query' in rows) throw new Error('not a table');
  expect(rows).toMatchObject({ version: 2, columns: [{ name: 'id', key: 'old', type: 'INTEGER' }] });
  await jobs.publish({ runId: 'copy', publications: [], tables: [await jobs.loadRows('copy', { table: 'flat' }, rows)] });
  expect(await jobs.linesOf('from flat')).toEqual(['7']);
  expect([await jobs.sqlTables.read('seen'), await jobs.sqlTables.read('none')]).toEqual([{ query: 'from flat' }, undefined]);
});

test('backfills create a table together, even if their columns differ in order', async () => {
  const queries = Array.from({ length: 8 }, (_, i) => (i % 2 ? `select ${i} as a, 'x' as b` : `select 'x' as b, ${i} as a`));
  const loads = await Promise.all(queries.map((query, i) => jobs.load(`fill-${i}`, day('filled', `2026-01-0${i + 1}`), query)));
  await Promise.all(loads.map((load, i) => jobs.publish({ runId: `fill-${i}`, publications: [], tables: [load] })));
  expect(await jobs.linesOf('select a, b, day from filled')).toEqual(queries.map((_, i) => `${i} x 2026-01-0${i + 1}`));
});

test('two tasks of a job load different partitions as one version, but never the same', async () => {
  const tables = [
    await jobs.load('two', day('pair', 'a'), 'select 1 as n, 2 as m'),
    await jobs.load('two', day('pair', 'b'), 'select 3 as m'),
  ];
  const overlapping = [...tables, await jobs.load('two', day('pair', 'b'), 'select 4 as m')];
  await expect(jobs.publish({ runId: 'two', publications: [], tables: overlapping })).rejects.toThrow('two tasks replace the same rows');
  await jobs.publish({ runId: 'two', publications: [], tables });
  expect(await jobs.linesOf('from pair at (version => 1)')).toEqual(['1 2 a', 'null 3 b']);
});

test('a load follows its table when that is altered before the commit, or fails if it no longer fits', async () => {
  await jobs.ask('create table altered (a integer, b integer)');
  const [first, second] = [
    await jobs.load('a1', { table: 'altered' }, 'select 1 as a'),
    await jobs.load('a2', { table: 'altered' }, 'select 2 as b'),
  ];
  await jobs.ask('alter table altered drop a');
  await jobs.ask('alter table altered add a bigint');
  await jobs.ask('alter table altered drop b');
  await jobs.publish({ runId: 'a1', publications: [], tables: [first] });
  await expect(jobs.publish({ runId: 'a2', publications: [], tables: [second] })).rejects.toThrow('has no column b');
  expect(await jobs.linesOf('from altered')).toEqual(['1']);
});

test("a load waits for days in the job's directory, and goes away with it", async () => {
  const [kept, dropped] = [
    await jobs.load('kept', { table: 'late' }, 'select 1 as n'),
    await jobs.load('dropped', { table: 'late' }, 'select 2 as n'),
  ];
  await removeLeftovers(jobs.db, jobs.pangu, Date.now() + 3 * 86_400_000);
  await jobs.publish({ runId: 'kept', publications: [], tables: [kept] });
  expect(dropped.directory.startsWith(`${jobDirectory('dropped')}/`)).toBe(true);
  await jobs.pangu.rm(jobDirectory('dropped'), { recursive: true });
  await expect(jobs.publish({ runId: 'dropped', publications: [], tables: [dropped] })).rejects.toMatchObject({ type: 'StorageFailed' });
  expect(await jobs.linesOf('from late')).toEqual(['1']);
});

test('many small files are merged, and a cancelled load leaves nothing', async () => {
  const { files, columns } = await jobs.rowsOf('many', ['select 1 as n']);
  const rows = { columns, files: Array.from({ length: 501 }, () => files[0]!) };
  const activity = new MockActivityEnvironment();
  const cancelled = jobs.loadRows('many', { table: 'merged' }, rows, activity);
  activity.cancel();
  await expect(cancelled).rejects.toMatchObject({ name: 'CancelledFailure' });
  expect(await jobs.pangu.glob(`${jobDirectory('many')}/.loads/**`)).toEqual([]);
  const load = await jobs.loadRows('many', { table: 'merged' }, rows);
  await jobs.publish({ runId: 'many', publications: [], tables: [load] });
  expect(await jobs.linesOf('select sum(n) from merged')).toEqual([String(load.rows)]);
  expect((await jobs.store.read(['merged']))[0]!.files.map((file) => file.rows).sort()).toEqual([1, 500]);
});

test('after concurrent and repeated loads, each partition has the rows of exactly one of its last loads', async () => {
  const random = seededRandom(RUN_SEED);
  await jobs.ask('create table raced (job integer, n bigint, day text) partitioned by (day)');
  const candidates = new Map<string, string[]>();
  const earlier: Parameters<typeof jobs.publish>[0][] = [];
  for (let round = 0; round < seeds(8, 2); round++) {
    const wanted = Array.from({ length: 4 }, (_, i) => ({ job: 4 * round + i, value: `d${random.int(3)}`, count: random.int(4) }));
    const requests = await Promise.all(
      wanted.map(async ({ job, value, count }) => {
        const load = await jobs.load(`race-${job}`, day('raced', value), `select ${job} as job, n from range(${count}) r(n)`);
        return { runId: `race-${job}`, publications: [], tables: [load] };
      }),
    );
    await Promise.all([...requests, ...requests, ...earlier.filter(() => random.int(4) === 0)].map(jobs.publish));
    earlier.push(...requests);
    for (const { value } of wanted) candidates.set(value, []);
    for (const { job, value, count } of wanted) candidates.get(value)!.push(Array.from({ length: count }, (_, n) => `${job} ${n}`).join());
    for (const [value, allowed] of candidates) {
      const found = (await jobs.linesOf(`select job, n from raced where day = '${value}'`)).join();
      expect(allowed).toContain(found);
      candidates.set(value, [found]);
    }
  }
});
