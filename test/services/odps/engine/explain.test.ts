import { afterAll, beforeAll, expect, test } from 'vitest';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine({ inputBytesMax: 1 << 20 });
  await odps.pangu.writeFile('/w/sales.csv', 'city,amount\nParis,10\nRome,2\n', { parents: true });
  await odps.ask('create table numbers as select range as id, range * 2 as twice, range % 7 as week from range(5000)');
  await odps.ask('create view small as select id from numbers where id < 10');
  await odps.ask('create table wide as select range as id, repeat(hash(range)::varchar, 3) as text from range(120000)');
}, 60_000);
afterAll(() => odps?.stop());

const explained = async (sql: string, ...values: []) => {
  const { columns, rows } = await odps.ask(sql, ...values);
  expect(columns).toEqual(['QUERY PLAN VARCHAR']);
  return rows.map(([line]) => String(line));
};

test('a plan says what is read, where the query runs, and how', async () => {
  const lines = await explained("explain select sum(twice) from numbers join 'pangu://test/w/sales.csv' on id = amount where week = 3");
  expect(lines.slice(0, 5)).toEqual([
    'reads pangu://test/w/sales.csv: 28 B in 1 file',
    expect.stringMatching(/^reads numbers: \S+ KiB of \S+ KiB, in 1 row group of 1 of 1 file$/),
    'runs in this service',
    'estimate from the bytes: less than a second',
    '',
  ]);
  const plan = lines.slice(4).join('\n');
  expect(plan).toContain('\n');
  expect(plan).toMatch(/READ_PARQUET \| Projections: .*id.*Filters: .*week=3.* \| about \d+ rows/);
  expect(plan).not.toMatch(/scratch|tmp/);
});

test('nothing runs, and nothing is fetched', async () => {
  const lines = await explained("explain select error('it ran') from small");
  expect(lines[0]).toMatch(/^reads numbers/);
});

test('a query that is too large for this service shows its stages before it runs', async () => {
  const [, , where, ...stages] = await explained('explain select week, max(text) from wide join numbers using (id) group by week');
  expect(where).toMatch(/^runs as a job on many nodes: it reads \S+ MiB, which is too much/);
  expect(stages.slice(0, stages.indexOf(''))).toEqual([
    'stage s1: 4 instances, from wide, numbers',
    'stage s2: 1 instance, from s1',
    'estimate from the bytes: about 2 seconds, if 4 processors are free',
  ]);
  expect((await explained('explain select max(id) from wide'))[1]).toBe('runs in this service');
});

test('a query that reads a little too much for this service is one task', async () => {
  await odps.pangu.writeFile('/w/middle.csv', `n\n${'1234567\n'.repeat(200_000)}`);
  expect((await explained("explain select n, count(*) from 'pangu://test/w/middle.csv' group by n")).slice(1, 4)).toEqual([
    'runs as one task beside the data: it reads 1.5 MiB, which is too much for this service',
    'stage s1: 1 instance, from pangu://test/w/middle.csv',
    'estimate from the bytes: about 1 second',
  ]);
});

test('a large change of rows runs as a job, and changes nothing if that fails', async () => {
  await odps.ask('create table copied as select range as id, repeat(hash(range)::varchar, 3) as text from range(1000)');
  await expect(odps.ask('delete from copied where text in (select text from wide where id > 0)')).rejects.toMatchObject({ code: 'Killed' });
  expect(Object.keys(odps.large.pop()!.plan.tables).sort()).toEqual(['/target', 'wide']);
  expect((await odps.ask('select count(*) from copied')).rows).toEqual([[1000n]]);
});

test('a query that one instance has to run alone says why', async () => {
  const lines = await explained('explain select text, random() from wide');
  expect(lines.slice(2, 4)).toEqual([
    'stage s1: 1 instance, from wide',
    expect.stringMatching(/^the whole query: one instance runs it, because .*random/),
  ]);
});

test('a query with a function of a user runs in containers', async () => {
  await odps.ask('create function half(n bigint) returns bigint language python as $$\ndef half(n): return n // 2\n$$');
  const lines = await explained('explain select sum(half(id)) from numbers');
  expect(lines.slice(1, 3)).toEqual([
    'runs as one task beside the data: it calls user-defined functions',
    'stage s1: 1 instance, from numbers',
  ]);
});

test('a query that is too large for this service is not analyzed', async () => {
  await expect(odps.ask('explain analyze select max(text) from wide')).rejects.toMatchObject({ code: 'TooLarge' });
});

test.each(['explain analyze', 'explain (analyze, verbose)', 'EXPLAIN (VERBOSE false, ANALYZE true, FORMAT text)'])(
  '%s runs the query, and tells the times and rows of each step',
  async (explain) => {
    const lines = await explained(`${explain} select count(*) from numbers where id < 100`);
    expect(lines[2]).toMatch(/^took \d+\.\d+ s to get the rows, and then \d+\.\d+ s$/);
    expect(lines.slice(4).join('\n')).toMatch(/READ_PARQUET .* \| 100 rows \| \d+\.\d+ s/);
    expect(lines.join('\n')).not.toMatch(/scratch|tmp/);
  },
);

test.each([
  ['explain select idd from numbers', 16],
  ['explain', undefined],
  ['explain drop table numbers', undefined],
  ['explain (format json) select 1', undefined],
])('%s is refused', async (sql, position) => {
  await expect(odps.ask(sql)).rejects.toMatchObject({ code: 'InvalidSql', ...(position ? { details: { position } } : {}) });
});
