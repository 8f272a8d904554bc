import { readFile } from 'node:fs/promises';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { messageOf } from '../../../../../services/base/errors.ts';
import { lacks } from '../../../../helpers/requirements.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { firstDifference, type Servers, startServers } from './compare.ts';
import { DRIVERS, type Driver, openDriver, type Step } from './drivers.ts';
import { transactionSteps, valueSteps } from './random-steps.ts';

let servers: Servers;
let node: Driver;
beforeAll(async () => {
  servers = await startServers();
  node = await openDriver('pg');
});
afterAll(async () => {
  await node?.close();
  await servers?.stop();
});

const stepsOf = (statements: readonly string[]): Step[] => statements.map((sql) => ({ client: 0, sql, values: [] }));

/** `npm run soak -- like-postgres` tries further seeds. */
describe.for(DRIVERS)('through %s, a real Postgres has the same outcomes', (name) => {
  test.for([
    ['values', valueSteps, 2],
    ['transactions', transactionSteps, 50],
  ] as const)('for random %s', { timeout: 300_000 }, async ([kind, generate, size], { skip }) => {
    const driver = await openDriver(name).catch((error) => {
      lacks('Python drivers for Postgres', false);
      return skip(messageOf(error));
    });
    onTestFinished(() => driver.close());
    const steps = generate(seededRandom(DRIVERS.indexOf(name)), `${kind}_${name}`, size);
    expect(await firstDifference(servers, driver, steps)).toBeUndefined();
  });
});

test.each<[string, string[]]>([
  [
    'float in definitions',
    [
      'create table f as select 1234567.89::float as a, array[1234567.89]::float[] as b, 0.1::float(24) as c, 1.5::numeric as d',
      'alter table f add e float',
      'alter table f add list float array',
      'insert into f (d, e, list) values (0.00049, 1234567.89, array[1234567.89])',
      "create view fv as select *, cast('1234567.89' as float) as g, '-0'::float as zero from f",
      'select * from fv order by d',
      'update f set c = 0.3::float',
      'select c from f',
    ],
  ],
  [
    'numeric in calculations',
    [
      'create table n (price numeric, count numeric, tax decimal, x float)',
      'insert into n values (1234.56789, 1000, 1.19, 1234567.89), (0.00049, 1, 1, 2.675)',
      'select price * count * tax, x::numeric * x::numeric, round(x::numeric, 2), cast(x + 1 as numeric), -n.x::numeric from n order by x',
      'select round((49 / 100000.0)::numeric, 5), 1e-25::numeric, sum(x) filter (where x > 3)::numeric, case when true then max(x) end::numeric from n',
    ],
  ],
  [
    'bytea wherever a value can stand',
    [
      'create table b (v bytea, t text)',
      String.raw`insert into b values ('\x6869', '\x6869'), ('\x', 'é'), ('\x00ff', '\x')`,
      String.raw`update b set v = v || '\x2121'::bytea where v in ('\x6869', '\x0102') and t = '\x6869'`,
      String.raw`create view bv as select t from b where v = '\x00ff'`,
      String.raw`select v, t, t::bytea, cast(lower(t) as bytea), v::bytea, coalesce(v, '\x0102'), (select * from bv) from b order by v`,
      String.raw`select array['\x6869', t]::bytea[], array[]::bytea[] from b order by v`,
    ],
  ],
  [
    'doubles with 17 digits',
    [
      'create table d (x float, list float[])',
      'insert into d values (0.9477797415459599::float, array[0.9477797415459599, 1e-9])',
      'insert into d values (1, array[-0.9477797415459599])',
      'insert into d (x) values (0.9477797415459599), (-0.9477797415459599)',
      'select *, x = 0.9477797415459599, x = -0.9477797415459599, x in (1, 0.9477797415459599) from d order by x, list',
    ],
  ],
  [
    'offsets of one digit',
    ["select timestamp '2020-01-01 00:00:00-0', timestamp '2020-01-01 00:00:00+2', timestamptz '2020-01-01 00:00:00+2'"],
  ],
  [
    'times with PM and zones',
    [
      'create table clock (t time, z timestamptz)',
      "insert into clock values ('01:02:03 PM', '2026-01-01 01:02:03 PST'), ('12:30 am', '2026-01-01 12:05:00+01')",
      "select *, '1:02 PM'::time from clock",
      "select t::time, cast(lower(t) as time) from (values ('1:02:03 PM'), ('12:30 AM'), ('12:30:00PM'), ('9:15 am'), ('23:00'), (null)) v (t)",
      "create table zones as select * from (values ('2026-07-01 12:00:00 Asia/Tokyo'), ('2026-07-01 12:00:00'), ('2026-07-01 12:00:00 PST'), ('2026-07-02')) v (t)",
      'select t::timestamptz, count(*) from zones group by t::timestamptz order by 1',
      'select t::timestamp with time zone::timestamp::time, array[t]::timestamptz[] from zones order by 1',
      "select timestamp with time zone '2026-07-01 12:00:00 CET', t from zones where t::timestamptz = '2026-07-01 12:00:00 PST'",
      "select date '2026-01-02'::timestamptz, (select max(t) from zones)::timestamptz",
    ],
  ],
  ['dates before the first year', ["select '0044-03-15 BC'::date < date '0001-01-01', timestamp '0044-03-15 10:00:00 BC'"]],
  [
    'columns that are named like parts of the catalogue',
    ["select 1 as region, 2 as pg_count, t.current_user from (select 'x' as current_user) t"],
  ],
])('Postgres agrees about %s', async (_, statements) => {
  for (const step of stepsOf(statements)) {
    const expected = await node.run(servers.postgresUrl, step);
    expect(expected).toHaveProperty('rows');
    expect(await node.run(servers.feitianUrl, step), step.sql).toMatchObject({ rows: (expected as { rows: unknown[] }).rows });
  }
});

test('a file is read whatever its columns are called', async () => {
  await servers.odps.pangu.writeFile('/regions.csv', 'region,pg_count\nnorth,1\n');
  const [step] = stepsOf(["select region, pg_count::int, current_user from 'pangu://test/regions.csv'"]);
  expect(await node.run(servers.feitianUrl, step!)).toMatchObject({ rows: [['north', 1, 'ann']] });
});

test.each([
  ['create table noted (v numeric)', 'numeric(38, 10)'],
  ['select random()::numeric', 'rounds to 18 decimals'],
  [String.raw`select 'a'::bytea || '\x6869'`, 'is not read as bytea'],
  ['select round(random()::numeric, 2), 1.5::numeric', undefined],
])('a notice tells where a value can differ: %s', async (sql, expected) => {
  const client = new pg.Client(servers.feitianUrl);
  const notices: unknown[] = [];
  client.on('notice', ({ message }) => notices.push(message));
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(sql);
  expect(notices).toEqual(expected ? [expect.stringContaining(expected)] : []);
});

/** The words of the manual, and statements of which the last shows the difference. */
test.each<[string, string[]]>([
  ['`7/2` is 3.5', ['select 7/2']],
  ['`1/0` is infinity', ['select 1/0']],
  ["`'1.5'::int` is 2", ["select '1.5'::int"]],
  ['1.005 in a `numeric(10, 2)`', ['create table u1 (v numeric(10, 2))', 'insert into u1 values (1.005)']],
  ['a column is `numeric(38, 10)`', ['create table u2 (v numeric)', 'insert into u2 values (0.12345678901)']],
  ['rounds to 18 decimals', ['select (1e-20::float + 0)::numeric']],
  ['`NaN`', ["select 'NaN'::numeric"]],
  ['`varchar(n)`', ['create table u3 (v varchar(2))', "insert into u3 values ('abc')"]],
  ['`avg`', ['select avg(1.5)']],
  ['cast to text', ["select 'hi'::bytea::text"]],
  ['`like`', [String.raw`select 'a%' like 'a\%'`]],
  ["`'P1DT2H'`", ["select 'P1DT2H'::interval"]],
  ['`create table … as`', ['create table u5 as select 1 as a']],
  ['Keys are not enforced', ['create table u7 (v int primary key)', 'insert into u7 values (1), (1)']],
  ['without `cascade`', ['create table u8 (v int)', 'create view u9 as select * from u8', 'drop table u8']],
  ['`to_char`', ["select to_char(1.5, '9.99')"]],
  ['`jsonb`', ["select '1'::jsonb"]],
  ['`timestamptz(3)`', ["select '2026-01-01'::timestamptz(3)"]],
  ['`insert … select`', ['create table u4 (v bytea)', String.raw`insert into u4 select '\x6869'`]],
])('"Unlike Postgres" has the difference %s', async (words, statements) => {
  const manual = await readFile(new URL('../../../../../docs/reference/sql.md', import.meta.url), 'utf8');
  expect(/### Unlike Postgres\n([^#]*)/.exec(manual)![1]).toContain(words);
  expect((await firstDifference(servers, node, stepsOf(statements)))?.step.sql).toBe(statements.at(-1));
});
