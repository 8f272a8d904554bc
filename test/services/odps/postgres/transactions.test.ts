import { once } from 'node:events';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { type PostgresServer, servePostgres } from '../../../../services/odps/postgres/serve-postgres.ts';
import { TABLES_DIRECTORY } from '../../../../services/odps/store/store-files.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { type EngineUnderTest, ROOT, startEngine } from '../engine/engine-under-test.ts';
import { LONG_QUERY } from './open-server.ts';

const USER = { ...ROOT, name: 'ann', secret: 'secret' };
let odps: EngineUnderTest;
let server: PostgresServer;
const revoked = new Set<string>();
beforeAll(async () => {
  odps = await startEngine();
  const capabilities = [...ROOT.capabilities, { resource: 'pangu://test/out', operations: ['write' as const] }];
  const findUser = async (name: string) => (revoked.has(name) ? undefined : { ...USER, capabilities });
  server = await servePostgres({ engine: odps.engine, findUser, measure: (prepare) => prepare(), log: silentLogger });
});
afterAll(async () => {
  await server?.stop();
  await odps?.stop();
});

/** Gives the values of the last statement's rows in one list, or the SQLSTATE of the error. */
type Ask = ((sql: string, name?: string) => Promise<unknown[] | string>) & { client: pg.Client };
const clients: pg.Client[] = [];
async function connect(connectionString = `postgres://ann:secret@${server.address}/feitian`): Promise<Ask> {
  const client = new pg.Client({ connectionString }).on('error', () => {});
  await client.connect();
  clients.push(client);
  const ask = (text: string, name?: string) =>
    client.query({ text, rowMode: 'array', ...(name && { name }) }).then(
      (results) => [results].flat().at(-1)!.rows.flat(),
      (error) => String(error.code),
    );
  return Object.assign(ask, { client });
}

let a: Ask;
let b: Ask;
beforeEach(async () => {
  [a, b] = [await connect(), await connect()];
  expect(await a('create table t (n int not null); insert into t values (1), (2); create table u (n int)')).toEqual([]);
});
afterEach(async () => {
  vi.restoreAllMocks();
  for (const client of clients.splice(0)) await client.end();
  await eventually(async () => expect(await unpublishedFiles()).toEqual([]));
  for (const { name } of await odps.store.list()) await odps.store.drop(name);
  for (const { name } of await odps.store.functions.list()) await odps.store.functions.drop(name);
  for (const { name } of (await odps.store.schemas.list()).slice(1)) await odps.store.schemas.drop(name);
});

async function unpublishedFiles(): Promise<string[]> {
  const known = await odps.db.execute<{ path: string }>('select path from odps.table_files union select path from odps.past_files');
  const stored = await odps.pangu.glob(`${TABLES_DIRECTORY}/**`);
  return stored.map(({ path }) => path).filter((path) => !known.some((file) => file.path === path));
}

const T = 'select n from t order by n';
const TABLES = "select table_name from information_schema.tables where table_schema in ('public', 'eu') order by 1";
const FUNCTION = "create function f(x int) returns int language python as 'return x'";

describe('a transaction', () => {
  const CHANGES = `delete from t where n = 1; insert into t values (3); alter table t add c int; drop table u; create schema eu;
    create table eu.made as from t; create view v as select n from t; comment on table t is 'new'; ${FUNCTION}`;
  const seenBy = async (ask: Ask) => [
    await ask('from t order by n'),
    await ask(TABLES, 'prepared'),
    await ask("select obj_description('t'::regclass, 'pg_class')"),
    (await ask('show functions')).length > 0,
  ];
  const BEFORE = [[1, 2], ['t', 'u'], [null], false];
  const AFTER = [[2, null, 3, null], ['made', 't', 'v'], ['new'], true];

  test.each([
    ['commit', AFTER],
    ['rollback', BEFORE],
  ])('alone sees its changes of rows and definitions until %s', async (end, expected) => {
    expect(await seenBy(a)).toEqual(BEFORE);
    expect(await a(`begin; ${CHANGES}`)).toEqual([]);
    expect([await seenBy(a), await seenBy(b)]).toEqual([AFTER, BEFORE]);
    await a(end);
    expect([await seenBy(a), await seenBy(b)]).toEqual([expected, expected]);
    expect(await unpublishedFiles()).toEqual([]);
  });

  test('keeps its snapshot, also of tables that it has not read yet', async () => {
    await a('begin; select 1');
    await b(CHANGES);
    await b('drop table t');
    expect(await seenBy(a)).toEqual(BEFORE);
    expect(await a('show tables')).toEqual(expect.arrayContaining(['t', '2']));
  });

  test('sees the commits of others with read committed, beside its own changes', async () => {
    await a('begin isolation level read committed; insert into t values (3); alter table t rename n to m');
    await b('insert into t values (4)');
    expect(await a('select m from t order by m')).toEqual([1, 2, 3, 4]);
    expect(await a('commit; select m from t order by m')).toEqual([1, 2, 3, 4]);
  });

  test('gives a table one new version, so that nobody can read a state between its statements', async () => {
    await a('begin; delete from t; alter table t add c int; insert into t values (3, 3); commit');
    expect([await a('from t at (version => 1)'), await a('from t at (version => 2)')]).toEqual([
      [1, 2],
      [3, 3],
    ]);
    expect(await a('from t at (version => 3)')).toBe('42704');
  });

  test('is implicit in a text of several statements, and in a pipeline up to its sync', async () => {
    expect(await a('delete from t; insert into nothing values (1)')).toBe('42P01');
    const { connection } = a.client;
    const pipeline = (...texts: string[]) =>
      new Promise<void>((resolve) => {
        const submit = (): void => {
          for (const text of texts) {
            connection.parse({ name: '', text, types: [] }, true);
            connection.bind({}, true);
            connection.execute({}, true);
          }
          connection.sync();
        };
        a.client.query({ submit, handleCommandComplete() {}, handleError: () => resolve(), handleReadyForQuery: resolve });
      });
    await pipeline('delete from t', 'insert into t values (null)');
    expect(await a(T)).toEqual([1, 2]);
    await pipeline('create table made (n int)', 'insert into made values (5)');
    expect(await b('from made')).toEqual([5]);
  });

  test('has no effect on a prepared statement after its rollback', async () => {
    const session = await odps.engine.open(ROOT);
    const transaction = await session.begin('repeatable read');
    const { signal } = new AbortController();
    await (await session.prepare('delete from t')).run([], signal);
    const prepared = await session.prepare('insert into u from t');
    await transaction.rollback();
    expect(await prepared.run([], signal)).toMatchObject({ changed: 2 });
    await session.close();
  });

  test('gives its own files to a query that runs in stages', async () => {
    await a(`begin; ${FUNCTION}; insert into u values (7)`);
    await a('select f(n) from u');
    const own = await unpublishedFiles();
    expect(own).toHaveLength(1);
    expect(JSON.stringify(odps.large.at(-1)!.plan)).toContain(own[0]);
  });

  test('writes a file at once, as Postgres does, and a rollback leaves it', async () => {
    await a("begin; copy (select 1 as n) to 'pangu://test/out/t.csv'");
    await a('rollback');
    expect(String(await odps.pangu.readFile('/out/t.csv'))).toBe('n\n1\n');
  });

  test('is refused when it is so old that its files may be deleted', async () => {
    await a('begin; insert into t select 3');
    vi.spyOn(Date, 'now').mockReturnValueOnce(Date.now() + 13 * 3_600_000);
    expect(await a('commit')).toBe('53400');
    expect(await a(T)).toEqual([1, 2]);
  });

  test('keeps its files and says so if the answer to its commit is lost', async () => {
    await a('begin; insert into t values (3)');
    const transaction = odps.db.transaction.bind(odps.db);
    vi.spyOn(odps.db, 'transaction').mockImplementationOnce(async (work) => {
      await transaction(work);
      throw new Error('the connection was lost');
    });
    expect(await a('commit')).toBe('08007');
    expect(await b(T)).toEqual([1, 2, 3]);
  });

  test.each([
    ['between statements', 'select 1'],
    ['during a statement', 'select count(*) from range(10000000) a, range(10000000) b where a.range * b.range % 7 = 3'],
  ])('leaves nothing behind if its client dies %s', async (_, last) => {
    const sent = a(`begin; create table made as from t; delete from t where n = 1; ${last}`);
    await eventually(async () => expect(await unpublishedFiles()).toHaveLength(2));
    a.client.connection.stream.destroy();
    await sent;
    await eventually(async () => expect(await unpublishedFiles()).toEqual([]));
    expect([await b(T), await b(TABLES)]).toEqual([
      [1, 2],
      ['t', 'u'],
    ]);
  });
});

test('a statement outside of a transaction reads tables and those of its views at one point in time', async () => {
  await a('create view v as from u');
  const { read } = odps.store;
  vi.spyOn(odps.store, 'read').mockImplementationOnce(async (names) => {
    const found = await read(names);
    await b('insert into u from t; delete from t');
    return found;
  });
  // If the check before the run fails, the query is opened again and runs without another check.
  vi.spyOn(odps.store, 'areCurrent').mockResolvedValue(true);
  expect(await a('select count(*)::int from (from t union all from v)')).toEqual([2]);
});

describe('of two transactions', () => {
  /** Both change something, and then commit one after the other. @returns how the second commit ends */
  async function race(first: string, second: string, level = 'repeatable read') {
    expect([await a(`begin isolation level ${level}; ${first}`), await b(`begin isolation level ${level}; ${second}`)]).toEqual([[], []]);
    await b('create table witness (n int)');
    expect(await a('commit')).toEqual([]);
    const outcome = await b('commit');
    expect(await b('from witness')).toEqual(outcome === '40001' ? '42P01' : []);
    return outcome;
  }

  test.each([
    ['update t set n = n + 1', 'update t set n = n + 10'],
    ['truncate u; insert into u values (1)', 'truncate u; insert into u values (2)'],
    ['insert overwrite u select 1', 'insert overwrite u select 2'],
    ['drop table t', 'insert into t values (3)'],
    ['insert into t values (3)', 'drop table t'],
    ['alter table t add c int', 'alter table t add d text'],
    ['alter table t add c int; update t set c = n; alter table t drop n', 'insert into t values (3)'],
    ['insert into t values (3)', 'alter table t add c int; alter table t drop n'],
    ['create table made (a int)', 'alter table u rename to made'],
    ['create schema eu', 'create schema eu'],
    [FUNCTION, FUNCTION],
  ])('the second fails whole with 40001: %s | %s', async (first, second) => {
    expect(await race(first, second)).toBe('40001');
  });

  test.each([
    ['drop schema eu', 'create table eu.made (n int)'],
    ['create table eu.made (n int)', 'drop schema eu'],
  ])('no table is left without its schema: %s | %s', async (first, second) => {
    await a('create schema eu');
    expect(await race(first, second)).toBe('40001');
  });

  test.each([
    ['insert into t values (3)', 'insert into t values (4)', 'serializable', [1, 2, 3, 4]],
    ['insert into t values (3)', 'delete from t', 'repeatable read', [3]],
    ['insert into t values (3)', 'alter table t add c int', 'repeatable read', [1, 2, 3]],
  ])('both commit: %s | %s', async (first, second, level, expected) => {
    expect([await race(first, second, level), await a(T)]).toEqual([[], expected]);
  });

  test.each([
    ['repeatable read', []],
    ['serializable', '40001'],
  ])('that each read what the other writes, with %s the second gets %j', async (level, expected) => {
    expect(await race('insert into u select count(*) from t', 'insert into t select count(*) from u', level)).toEqual(expected);
  });

  test.each([
    ['repeatable read', 'update t set n = 0'],
    ['read committed', T],
  ])('with %s, the one that is too late learns it at its next statement', async (level, next) => {
    await a(`begin isolation level ${level}; ${next === T ? 'update t set n = 0' : T}`);
    await b('update t set n = n + 10');
    expect([await a(next), await a(T), await a(`rollback; ${T}`)]).toEqual(['40001', '25P02', [11, 12]]);
  });
});

test.each([
  'begin read only',
  'begin; set transaction read only',
  'begin; select 1; set local transaction_read_only = on',
  'begin read only; commit and chain',
  'set default_transaction_read_only = on',
  'set session characteristics as transaction read only',
])('nothing can be changed after %s', async (readOnly) => {
  const changes = ['delete from t', 'truncate t', 'drop table t', 'create schema eu', FUNCTION, "copy t to 'pangu://test/out/no.csv'"];
  for (const change of changes) {
    await a(readOnly);
    expect([change, await a(change, change.slice(0, 20))]).toEqual([change, '25006']);
    await a('rollback');
  }
  expect(await a(T)).toEqual([1, 2]);
});

test('a client without transactions is told so before it changes anything', async () => {
  await expect(odps.ask('begin')).rejects.toThrow('each statement is committed at once');
});

test('definitions, rows and savepoints in a seeded order end as in Postgres', async () => {
  const real = await connect(odps.databaseUrl);
  await real('create schema compared; set search_path = compared');
  await real('create table t (n int not null); insert into t values (1), (2); create table u (n int)');
  const random = seededRandom(1);
  const pick = <Item>(...items: Item[]): Item => items[random.int(items.length)]!;
  const name = (): string => pick('t', 'u', 'w');
  const statement = (i: number): string =>
    pick(
      ...[`insert into ${name()} (n) values (${i})`, `insert into ${name()} (n) select max(n) + 1 from ${name()}`],
      ...[
        `update ${name()} set ${pick('n', 'c')} = n + 100 where n % 2 = 0`,
        `delete from ${name()} where n % 3 = 0`,
        `truncate ${name()}`,
      ],
      ...[`create table ${name()} as select ${i} as n`, `drop table ${name()}`, `alter table ${name()} rename to ${name()}`],
      ...[`alter table ${name()} add c int`, `alter table ${name()} drop c`],
      'alter table t rename to x; alter table u rename to t; alter table x rename to u',
      pick('savepoint s', 'rollback to s', 'release s'),
    );
  const both = async (sql: string, ours = a): Promise<boolean> => {
    const [found, expected] = (await Promise.all([ours(sql), real(sql)])).map((answer) => (typeof answer === 'string' ? 'error' : answer));
    expect(found, sql).toEqual(expected);
    return found !== 'error';
  };
  for (let round = 0; round < 12; round++) {
    await both('begin; savepoint s');
    for (let i = 0; i < 8; i++) if (!(await both(`savepoint last; ${statement(8 * round + i)}`))) await both('rollback to last');
    await both(pick('commit', 'commit', 'commit', 'rollback'));
    for (const table of ['t', 'u', 'w']) await both(`select * from ${table} x order by x`, b);
  }
});

test("a revoked user's sessions end, idle or busy, and commit nothing", async () => {
  const url = `postgres://left:secret@${server.address}/feitian`;
  const [idle, busy] = [await connect(url), await connect(url)];
  await idle('begin; insert into u values (1)');
  await busy('begin; insert into t values (3)');
  const [told, running] = [once(idle.client, 'error'), busy(`${LONG_QUERY}; commit`)];
  revoked.add('left');
  expect(await told).toMatchObject([{ code: '28000', message: expect.stringContaining('revoked') }]);
  expect(await running).toBe('28000');
  await eventually(() => expect(server.clients.connected).toBe(2));
  expect(await a('select n from t union all select n from u order by n')).toEqual([1, 2]);
});
