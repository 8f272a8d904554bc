import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { cellsQuery, openPeer, orderQuery, type Peer, typedTable } from '../../../helpers/typed-tables.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
let peer: Peer;
beforeAll(async () => {
  odps = await startEngine();
  peer = await openPeer();
});
afterAll(async () => {
  peer?.close();
  await odps?.stop();
});

const cells = async (sql: string): Promise<string[]> => (await odps.ask(sql)).rows.map(String);

test.each(Array.from({ length: seeds(8) }, (_, round) => RUN_SEED + round))(
  'each version of a table of all types is that of a plain DuckDB: %i',
  async (seed) => {
    const { columns, rows } = typedTable(seed);
    const assigned = columns.map(({ name }) => `${name} = fresh.${name}`).join(', ');
    const inserted = `insert values (fresh.id, ${columns.map(({ name }) => `fresh.${name}`)})`;
    // DuckDB can't update all of these types, so the peer replaces whole rows.
    const replacing = (fresh: string): string => `delete from t where id in (select id from (${fresh})); insert into t ${fresh}`;
    const updates = rows(2, 6);
    const merges = rows(3, 8);
    const statements: [ours: string, peers?: string][] = [
      [`create or replace table t as ${rows(1, 2, 3, 4)}`],
      [`insert into t ${rows(5, 6, 7)}`],
      [`update t set ${assigned} from (${updates}) fresh where t.id = fresh.id`, replacing(updates)],
      [
        `merge into t using (${merges}) fresh on t.id = fresh.id when matched then update set ${assigned} when not matched then ${inserted}`,
        replacing(merges),
      ],
      ['delete from t where id = 1'],
    ];
    const versions: string[][] = [];
    for (const [ours, peers = ours] of statements) {
      await odps.ask(ours);
      await peer.connection.run(peers);
      versions.push(await peer.cells(cellsQuery('t', columns)));
    }
    for (const [i, expected] of versions.entries())
      expect(await cells(cellsQuery(`t at (version => ${i + 1})`, columns))).toEqual(expected);
    expect(await cells(orderQuery('t', columns))).toEqual(await peer.cells(orderQuery('t', columns)));
  },
);

test("a transaction's small inserts keep their values", async () => {
  const session = await odps.engine.open(ROOT);
  onTestFinished(() => session.close());
  await askIn(session, "create table small (n hugeint, d interval, e enum('b', 'a'), u union(i int, h hugeint))");
  const transaction = await session.begin('read committed');
  await askIn(session, "insert into small values (9007199254740993, '-1 microsecond', 'a', null)");
  await askIn(session, "insert into small values (1 + 1, interval 1 day - interval 1 hour, 'b', union_value(h := 7::hugeint))");
  await transaction.commit();
  expect(await cells('select n, d::varchar, e, to_json(u) from small order by e')).toEqual([
    '2,1 day -01:00:00,b,{"h":7}',
    '9007199254740993,-00:00:00.000001,a,',
  ]);
});

test('`values` and `set` fill columns that DuckDB casts in its own way', async () => {
  await odps.ask("create table odd (id int, u union(d date, h hugeint), e enum('b', 'a')[], a float[2], s timestamp_s, n bignum)");
  await odps.ask(
    `insert into odd values (1, 7::hugeint, ['a'], [0.5, 1], '2026-01-01', 1${'0'.repeat(45)}1), (2, date '2026-01-01', null, null, null, 2)`,
  );
  await odps.ask('insert into odd values (3, null, [], null, null, null)');
  await odps.ask("update odd set u = null, a = [3, 4], e = ['b', 'a'] where id = 2");
  expect(await cells("select concat_ws(' ', id, u is null, u, e, a, s, n) from odd order by id")).toEqual([
    `1 false 7 [a] [0.5, 1.0] 2026-01-01 00:00:00 1${'0'.repeat(45)}1`,
    '2 true [b, a] [3.0, 4.0] 2',
    '3 true []',
  ]);
  for (const [column, value] of [
    ['e', "['c']"],
    ['a', '[1, 1e300]'],
    ['s', "'2026-01-01 00:00:00.5'"],
    ['n', '1.5'],
  ])
    await expect(odps.ask(`insert into odd (${column}) values (${value})`), column).rejects.toThrow('does not fit');
});

test.each(["'b'::enum('b', 'a')", '7::hugeint', '7::uhugeint', '7::ubigint', "'2026-01-01'::timestamp_s"])(
  'a table can be partitioned by %s',
  async (value) => {
    await odps.ask(`create or replace table parts partitioned by (p) as select * from (values (1, ${value}), (2, null)) t(id, p)`);
    expect(await cells(`select id, typeof(p) = typeof(${value}) from parts where p <= ${value}`)).toEqual(['1,true']);
  },
);

test('a HUGEINT of 39 digits is refused, and the advice works', async () => {
  const huge = 'select 170141183460469231731687303715884105727 as n';
  await expect(odps.ask(`create table huge as ${huge}`)).rejects.toThrow(/"n" of type HUGEINT .* use the type BIGNUM/);
  await odps.ask('create table huge (n bignum)');
  await odps.ask(`insert into huge ${huge}`);
  expect(await cells('from huge')).toEqual(['170141183460469231731687303715884105727']);
});
