import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
  const files = {
    '/w/sales.csv': 'id,version,zip,amount\n12345678901234567890,1.10,007,5\n22345678901234567890,1.9,010,7\n',
    '/w/people.json': '{"id": 1, "name": "Ann"}\n{"id": 2, "name": "Bo"}\n',
    '/logs/a.json': '{"level": "info"}\n',
    '/logs/b.json': '{"level": "warn", "code": 7}\n',
    '/logs/_SUCCESS': '',
    '/private/salaries.csv': 'name,pay\nAnn,10\n',
  };
  for (const [path, text] of Object.entries(files)) {
    await odps.pangu.mkdir(path.slice(0, path.lastIndexOf('/')), { recursive: true });
    await odps.pangu.writeFile(path, text);
  }
}, 60_000);
afterAll(() => odps?.stop());

describe('queries', () => {
  test('need no table', async () => {
    expect(await odps.ask('select 1 as one, null as nothing, 1 as one')).toEqual({
      columns: ['one INTEGER', 'nothing INTEGER', 'one INTEGER'],
      rows: [[1, null, 1]],
    });
  });

  test('take parameters, also of any type', async () => {
    const session = await odps.engine.open(ROOT);
    const prepared = await session.prepare('select $1::int + 1 as next, $2 as text');
    expect(prepared.parameters.map(String)).toEqual(['INTEGER', 'ANY']);
    expect(prepared.columns.map(({ name, type }) => `${name} ${type}`)).toEqual(['next INTEGER', 'text VARCHAR']);
    await session.close();
    expect((await odps.ask('select $1::int + 1 as next, $2 as text', 6, 'x')).rows).toEqual([[7, 'x']]);
    expect((await odps.ask('select coalesce($1::int, 7) as size, $1 is null as missing', null)).rows).toEqual([[7, true]]);
  });

  test('give all rows in portions', async () => {
    const session = await odps.engine.open(ROOT);
    const answer = await (await session.prepare('from range(5000)')).run([], new AbortController().signal);
    const portions: number[] = [];
    for await (const rows of answer.rows) portions.push(rows.length);
    expect(portions.length).toBeGreaterThan(1);
    expect(portions.reduce((sum, count) => sum + count)).toBe(5000);
    await session.close();
  });

  test('fail as a whole if one of the last rows fails', async () => {
    const sql = "select cast(case when range = 900000 then 'x' else '1' end as int) from range(1000000)";
    await expect(odps.ask(sql)).rejects.toMatchObject({ code: 'InvalidSql', message: expect.stringContaining("'x'") });
  });

  test('end when they are cancelled, also before their first row', async () => {
    const session = await odps.engine.open(ROOT);
    const cancelling = new AbortController();
    const prepared = await session.prepare('select sum(a.range * b.range) from range(10000000) a, range(10000000) b');
    const running = prepared.run([], cancelling.signal);
    setImmediate(() => cancelling.abort());
    await expect(running).rejects.toMatchObject({ code: 'Cancelled' });
    expect((await askIn(session, 'select 2')).rows).toEqual([[2]]);
    await session.close();
  });
});

test('a client that leaves ends its query', async () => {
  const session = await odps.engine.open(ROOT);
  const sql = "select sum(a.range * b.range * length(name)) from 'pangu://test/w/people.json', range(10000000) a, range(10000000) b";
  const running = (await session.prepare(sql)).run([], new AbortController().signal);
  setImmediate(() => session.close());
  await expect(running).rejects.toMatchObject({ code: 'Cancelled' });
  await expect.poll(odps.stored).toEqual([]);
});

describe('files', () => {
  test('keep long ids, versions and leading zeros as they are written', async () => {
    const { rows } = await odps.ask("select id::varchar, version, zip, amount from 'pangu://test/w/sales.csv' order by amount");
    expect(rows).toEqual([
      ['12345678901234567890', '1.10', '007', 5n],
      ['22345678901234567890', '1.9', '010', 7n],
    ]);
  });

  test('are joined with each other', async () => {
    const sql = "select p.name, s.zip from 'pangu://test/w/people.json' p join 'pangu://test/w/sales.csv' s on s.amount = p.id + 4";
    expect((await odps.ask(sql)).rows).toEqual([['Ann', '007']]);
  });

  test.each(['pangu://test/logs/*.json', 'pangu://test/logs', 'pangu://test/logs/'])('of several names are one table: %s', async (path) => {
    expect((await odps.ask(`select level, code from '${path}' order by level`)).rows).toEqual([
      ['info', null],
      ['warn', 7n],
    ]);
  });

  test('are described', async () => {
    const { rows } = await odps.ask("describe 'pangu://test/w/people.json';");
    expect(rows.map(([name, type]) => [name, type])).toEqual([
      ['id', 'BIGINT'],
      ['name', 'VARCHAR'],
    ]);
  });

  test('are read again by each run', async () => {
    await odps.pangu.writeFile('/w/changing.csv', 'x\n1\n');
    const session = await odps.engine.open(ROOT);
    const prepared = await session.prepare("select x from 'pangu://test/w/changing.csv'");
    const run = async () => {
      const rows = [];
      for await (const portion of (await prepared.run([], new AbortController().signal)).rows) rows.push(...portion);
      return rows;
    };
    expect(await run()).toEqual([[1n]]);
    await odps.pangu.writeFile('/w/changing.csv', 'x\n2\n');
    expect(await run()).toEqual([[2n]]);
    await session.close();
  });

  test('are gone from the local disk when the rows were read, and when a client leaves before that', async () => {
    const session = await odps.engine.open(ROOT);
    await askIn(session, "from 'pangu://test/w/sales.csv'");
    expect(await odps.stored()).toEqual([]);
    await (await session.prepare("from 'pangu://test/w/sales.csv'")).run([], new AbortController().signal);
    expect(await odps.stored()).toHaveLength(1);
    await session.close();
    expect(await odps.stored()).toEqual([]);
  });
});

describe('mistakes', () => {
  const failure = (sql: string) => odps.ask(sql).catch((error) => ({ code: error.code, reason: error.reason, ...error.details }));

  test.each([
    ['select 1 fro x', 'InvalidSql', 14],
    ["select '中文', y from 'pangu://test/w/people.json'", 'InvalidSql', 14],
    ['select 1 + maxx(2)', 'InvalidSql', 12],
    ['select * from nothing', 'UnknownTable', 15],
    ["select * from 'pangu://test/w/none.csv'", 'UnknownTable', 15],
    ["select * from '/etc/hosts.csv'", 'UnknownTable', 15],
  ])('name their position: %s', async (sql, code, position) => {
    expect(await failure(sql)).toMatchObject({ code, position });
  });

  test('come with what could help', async () => {
    expect(await failure('select maxx(1)')).toMatchObject({ hint: 'Did you mean "max"?' });
    expect(await failure('from salez')).toMatchObject({ hint: expect.stringContaining('show tables') });
  });

  test.each(['select 1; select 2', '', 'set threads = 3'])('are statements that are no single query: %s', async (sql) => {
    expect(await failure(sql)).toMatchObject({ code: 'InvalidSql' });
  });
});

describe('rights', () => {
  const reader = { name: 'user/ann', capabilities: [{ resource: 'pangu://test/logs', operations: ['read' as const] }] };

  test.each([
    ["from 'pangu://test/logs/*.json'", undefined],
    ["from 'pangu://test/private/salaries.csv'", 'PermissionDenied'],
    ["select (select max(pay) from 'pangu://test/private/*.csv')", 'PermissionDenied'],
    ["with a as (from 'pangu://test/private/salaries.csv') select 1", 'PermissionDenied'],
    ["describe 'pangu://test/private/salaries.csv'", 'PermissionDenied'],
    ["from 'pangu://test/*/salaries.csv'", 'PermissionDenied'],
    ["from 'oss://photos/a.csv'", 'PermissionDenied'],
  ])('are needed for each file: %s', async (sql, code) => {
    const session = await odps.engine.open(reader);
    const refused = await askIn(session, sql).then(
      () => undefined,
      (error) => error.code,
    );
    await session.close();
    expect(refused).toBe(code);
  });

  test.each([
    "from read_csv('/etc/hosts')",
    "from read_text('/etc/hosts')",
    "from glob('/*')",
    "from query('select 1')",
    "from query_table('x')",
    "from parquet_metadata('/x')",
    "select json_serialize_plan('select 1')",
    'from "/etc/hosts"."csv"',
    'describe "/etc/hosts.csv"',
    "copy (select 1) to '/x'",
    "attach '/x' as x",
    "install 'httpfs'",
  ])('are not passed by with a function of DuckDB: %s', async (sql) => {
    await expect(odps.ask(sql)).rejects.toMatchObject({ code: expect.stringMatching(/^(InvalidSql|UnknownTable)$/) });
  });
});

test('two sessions do not see the tables of each other', async () => {
  const [one, other] = [await odps.engine.open(ROOT), await odps.engine.open(ROOT)];
  const prepared = await one.prepare("from 'pangu://test/w/people.json'");
  await prepared.run([], new AbortController().signal);
  const seen = "select table_name from information_schema.tables where table_name like 'pangu:%'";
  expect((await askIn(other, seen)).rows).toEqual([]);
  await Promise.all([one.close(), other.close()]);
});
