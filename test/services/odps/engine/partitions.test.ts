import { afterAll, beforeAll, expect, test } from 'vitest';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

/** A query that read all files of a test would be refused. */
const INPUT_BYTES_MAX = 1 << 20;
let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine({ inputBytesMax: INPUT_BYTES_MAX });
});
afterAll(() => odps?.stop());

async function run(...statements: string[]): Promise<unknown[][]> {
  let rows: unknown[][] = [];
  for (const sql of statements) rows = (await odps.ask(sql)).rows;
  return rows;
}

/** Deletes the files of a table that a query must not need. */
async function loseFiles(table: string, isLost: (partition: (string | null)[]) => boolean): Promise<void> {
  const [stored] = await odps.store.read([table]);
  for (const { path, partition } of stored!.files) if (isLost(partition)) await odps.pangu.unlink(path, { skipTrash: true });
}

test('insert overwrite replaces partitions, and leaves the others', async () => {
  await run(
    'create table logs (day date, hour int, text varchar) partitioned by (day, hour)',
    "insert into logs values ('2026-01-01', 1, 'a'), ('2026-01-01', 2, 'b'), ('2026-01-02', 1, 'c'), (null, 1, 'd')",
    "insert overwrite logs partition (day = '2026-01-01', hour = 1) select 'new'",
  );
  const rows = () => run("select strftime(day, '%d'), hour, text from logs order by all");
  expect(await rows()).toEqual([
    ['01', 1, 'new'],
    ['01', 2, 'b'],
    ['02', 1, 'c'],
    [null, 1, 'd'],
  ]);
  // The columns of the partitions come last, and only partitions with new rows are replaced.
  await run("insert overwrite logs partition (day, hour) select 'x', date '2026-01-02', 1 union all select 'y', date '2026-01-03', 5");
  await run("insert overwrite logs partition (day = null) by name select 1 as hour, 'z' as text");
  expect(await rows()).toEqual([
    ['01', 1, 'new'],
    ['01', 2, 'b'],
    ['02', 1, 'x'],
    ['03', 5, 'y'],
    [null, 1, 'z'],
  ]);
  await run("insert overwrite logs partition (day = '2026-01-01', hour = 2) select 'none' where false");
  expect(await run('show partitions logs')).toEqual([
    [expect.objectContaining({ days: 20454 }), 1, 1n, 1n, expect.any(BigInt)],
    [expect.objectContaining({ days: 20455 }), 1, 1n, 1n, expect.any(BigInt)],
    [expect.objectContaining({ days: 20456 }), 5, 1n, 1n, expect.any(BigInt)],
    [null, 1, 1n, 1n, expect.any(BigInt)],
  ]);
  await run("update logs set day = '2026-01-09' where text = 'y'", "insert overwrite logs select date '2026-02-01', 0, 'all'");
  expect(await rows()).toEqual([['01', 0, 'all']]);
  for (const [sql, message] of [
    ["insert overwrite logs partition (text = 'x') select 1, 1", 'not partitioned by text'],
    ["insert overwrite logs partition (day = 'soon') select 'x', 1", 'soon does not fit into the column day'],
    ["insert overwrite logs partition (day = '2026-01-01') select 'x'", 'has 2 columns, but the query gives 1'],
    ['create table bad (a int[]) partitioned by (a)', "can't be partitioned by a"],
    ['alter table logs drop day', 'partitioned by day'],
  ])
    await expect(odps.ask(sql!), sql).rejects.toThrow(message);
});

test.each([
  ["partition (day = 1) select 9, 'eu'", '1 eu 9, 2 eu 3, 2 us 4'],
  ["partition (day = 1) select 9, 'eu' where false", '2 eu 3, 2 us 4'],
  ["partition (day) select 9, 1, 'eu'", '1 eu 9, 2 eu 3, 2 us 4'],
  ["partition (region = 'us') select 9, 3", '1 eu 1, 2 eu 3, 3 us 9'],
  ["partition (day = 1, region) select 9, 'eu'", '1 eu 9, 1 us 2, 2 eu 3, 2 us 4'],
  ["partition (region, day) values (9, '1', 2)", '1 eu 1, 1 us 2, 2 1 9, 2 eu 3, 2 us 4'],
])('the named columns select what is replaced, in their written order: %s', async (rest, expected) => {
  await run(
    'create table if not exists sales (n int, day int, region text) partitioned by (day, region)',
    "insert overwrite sales values (1, 1, 'eu'), (2, 1, 'us'), (3, 2, 'eu'), (4, 2, 'us')",
    `insert overwrite sales ${rest}`,
  );
  expect(await run("select string_agg(concat_ws(' ', day, region, n), ', ' order by day, region) from sales")).toEqual([[expected]]);
});

test.each([
  ['boolean', 'true'],
  ['double', '1e20'],
  ['decimal(10, 2)', '1.5'],
  ['timestamptz', "'2026-01-01 10:00:00+02'"],
  ['text', "''"],
  ['text', "'a/b c%'"],
])('a partition of the type %s is found by the value %s', async (type, value) => {
  await run(
    'drop table if exists typed',
    `create table typed (n int, p ${type}) partitioned by (p)`,
    `insert into typed values (1, ${value}), (2, null)`,
    `insert overwrite typed partition (p = ${value}) select 3`,
  );
  expect(await run('select n from typed order by n')).toEqual([[2], [3]]);
});

test('a query fetches only the partitions that it needs', async () => {
  const values = "values ('2026-01-01', 1), ('2026-01-02', 2), ('2026-02-01', 4)";
  await run(`create table days partitioned by (day) as select * from (${values}) as given(day, n)`);
  await loseFiles('days', ([day]) => day !== '2026-01-02');
  const conditions = [
    "day = '2026-01-02'",
    "day like '2026-01%' and day > '2026-01-01'",
    "day in ('2026-01-02', 'x')",
    "substr(day, 9) = '02'",
  ];
  for (const condition of conditions) expect(await run(`select n from days where ${condition}`), condition).toEqual([[2]]);
  expect(await run("with d as (from days) select a.n, b.n from d a, days b where a.day = '2026-01-02' and b.day = a.day")).toEqual([
    [2, 2],
  ]);
  await expect(odps.ask('select sum(n) from days')).rejects.toThrow();
});

test('each table of a join has partitions of its own, whatever their values are', async () => {
  const values = "(null, 1), ('', 2), ('null', 4), ('a/b=c', 8), ('__HIVE_DEFAULT_PARTITION__', 16), ('100%', 32)";
  await run(`create table odd partitioned by (p) as select * from (values ${values}) as given(p, n)`);
  for (const [condition, sum] of [
    ["p = 'null'", 4],
    ['p is null', 1],
    ["p = ''", 2],
    ["p like '%/b=%'", 8],
    ["p like '\\_%' escape '\\'", 16],
    ["p = '100%'", 32],
  ])
    expect(await run(`select sum(n)::int from odd where ${condition}`), String(condition)).toEqual([[sum]]);
  await run("delete from odd where p = 'null'");
  for (const [condition, sum] of [
    ['p is null', 1],
    ["p = ''", 2],
    ["p like '%/b=%'", 8],
    ["p like '\\_%' escape '\\'", 16],
    ["p = '100%'", 32],
  ])
    expect(await run(`select sum(n)::int from odd where ${condition}`), String(condition)).toEqual([[sum]]);
  expect(await run("select a.n, b.n from (from odd where p = '' limit 1) a, (from odd where p = '100%' limit 1) b")).toEqual([[2, 32]]);
});

test('a query and a change leave out files by the values that these have', async () => {
  await run("create table parts as select 1 as id, 1.5::decimal(10, 2) as price, timestamp '2026-01-01 10:00:00.5' as made");
  await run("insert into parts values (20, 9.75, '2026-03-01')", "insert into parts values (30, 10, '2026-05-01')");
  const [first, , third] = (await odps.store.read(['parts']))[0]!.files;
  for (const { path } of [first!, third!]) await odps.pangu.unlink(path, { skipTrash: true });
  for (const condition of [
    'id = 20',
    'id between 2 and 29',
    'price > 1.5 and price < 10',
    "made > '2026-01-01 10:00:00.5' and made < '2026-05-01'",
  ])
    expect(await run(`select id from parts where ${condition}`), condition).toEqual([[20]]);
  await run('update parts set price = 5 where id = 20', 'delete from parts where price = 5');
  expect((await odps.store.read(['parts']))[0]!.files.map(({ path }) => path)).toEqual([first!.path, third!.path]);
});

test.each([
  ['csv', 'n\n', (n: number) => `${n}\n`],
  ['json', '', (n: number) => `{"n": ${n}}\n`],
])('directories with values in their names give columns: %s', async (format, header, row) => {
  const files = {
    'year=2026/month=01/region=123': 1,
    'year=2026/month=02/region=abc': 2,
    'year=2027/month=01/region=__HIVE_DEFAULT_PARTITION__': 4,
  };
  for (const [directory, n] of Object.entries(files))
    await odps.pangu.writeFile(`/${format}/${directory}/a.${format}`, header + row(n), { parents: true });
  const table = `'pangu://test/${format}/**'`;
  expect((await odps.ask(`describe ${table}`)).rows.map((row) => row.slice(0, 2))).toEqual([
    ['n', 'BIGINT'],
    ['year', 'BIGINT'],
    ['month', 'VARCHAR'],
    ['region', 'VARCHAR'],
  ]);
  expect(await run(`from ${table} order by n`)).toEqual([
    [1n, 2026n, '01', '123'],
    [2n, 2026n, '02', 'abc'],
    [4n, 2027n, '01', null],
  ]);
  await odps.pangu.writeFile(`/${format}/year=2027/month=01/region=x/b.${format}`, header + row(7).repeat(INPUT_BYTES_MAX / 2), {
    parents: true,
  });
  expect(await run(`select sum(n)::int from ${table} where year = 2026 and region <> '123'`)).toEqual([[2]]);
});

test('directories of Parquet files give columns too', async () => {
  await run(
    'create table small as select range::int as n from range(2)',
    'create table large as select hash(range) as n from range(300000)',
  );
  for (const [i, table] of (await odps.store.read(['small', 'large'])).entries())
    await odps.pangu.writeFile(`/parquet/day=2026-01-0${i + 1}/a.parquet`, await odps.pangu.readFile(table.files[0]!.path), {
      parents: true,
    });
  expect(await run("select n::int, day::varchar from 'pangu://test/parquet/*/*.parquet' where day = '2026-01-02' order by n")).toEqual([
    [0, '2026-01-02'],
    [1, '2026-01-02'],
  ]);
});
