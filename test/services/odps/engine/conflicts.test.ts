import { afterAll, beforeAll, expect, test } from 'vitest';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterAll(() => odps?.stop());

const rowsOf = async (sql: string) => (await odps.ask(sql)).rows;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

/** Runs all at the same time. @returns which have succeeded */
async function atOnce(statements: readonly string[]): Promise<boolean[]> {
  const ends = await Promise.allSettled(statements.map((sql) => odps.ask(sql)));
  for (const end of ends) if (end.status === 'rejected') expect(end.reason).toMatchObject({ code: 'Conflict' });
  return ends.map(({ status }) => status === 'fulfilled');
}

test('inserts never conflict', async () => {
  await odps.ask('create table added (n int)');
  expect(await atOnce(numbers(12).map((n) => `insert into added values (${n})`))).not.toContain(false);
  expect(await rowsOf('select count(*)::int, sum(n)::int from added')).toEqual([[12, 78]]);
  expect(await rowsOf('select count(*)::int from added at (version => 7)')).toEqual([[6]]);
});

test.each([
  ['an empty partition', ''],
  ['a partition with rows', "insert into parts values ('x', 0), ('y', 0)"],
])('of statements that replace %s, one wins whole, and the others are told', async (_, before) => {
  await odps.ask('create table parts (p text, n int) partitioned by (p)');
  if (before) await odps.ask(before);
  const won = await atOnce(numbers(4).map((n) => `insert overwrite parts partition (p = 'x') select ${n} from range(${n})`));
  const rows = await rowsOf("select n, count(*)::int from parts where p = 'x' group by n");
  // Those that began after an end have replaced it rightly.
  expect(rows).toHaveLength(1);
  expect(won[Number(rows[0]![0]) - 1]).toBe(true);
  expect(rows[0]![1]).toBe(rows[0]![0]);
  expect(await atOnce(['x', 'y', 'z'].map((p) => `insert overwrite parts partition (p = '${p}') select 9`))).toEqual([true, true, true]);
  await odps.ask('drop table parts');
});

test('an overwrite of a day conflicts with another one of any of its regions, and not with other days', async () => {
  await odps.ask('create table regions (n int, day int, region text) partitioned by (day, region)');
  const [table] = await odps.store.read(['regions']);
  await odps.ask("insert overwrite regions partition (day = 1) select 1, 'eu'");
  const overwrite = (day: string) =>
    odps.store.publish(table!.id, {
      change: 'overwrite',
      add: [],
      remove: [],
      replaced: { version: table!.version, partitions: [{ 0: day }] },
    });
  await expect(overwrite('1')).rejects.toMatchObject({ code: 'Conflict' });
  await overwrite('2');
});

test('no update is lost, and no row', async () => {
  await odps.ask('create table counts as select 0 as n, 0 as changes');
  const changed = await atOnce([
    ...numbers(6).map(() => 'update counts set changes = changes + 1 where n = 0'),
    ...numbers(4).map((n) => `insert into counts values (${n}, 0)`),
  ]);
  expect(changed.slice(6)).toEqual([true, true, true, true]);
  expect(await rowsOf('select changes from counts where n = 0')).toEqual([[changed.slice(0, 6).filter(Boolean).length]]);
  await atOnce([
    'delete from counts where n = 1',
    'delete from counts where n = 2',
    'update counts set changes = 7 where n = 3',
    'insert into counts values (5, 0)',
  ]);
  expect(await rowsOf('select n from counts order by n')).toEqual([[0], [3], [4], [5]]);
});

test('rows that come while a table is replaced stay', async () => {
  await odps.ask('create table busy as select 1 as n');
  const [table] = await odps.store.read(['busy']);
  await odps.ask('insert into busy values (2)');
  const { version, files } = table!;
  await odps.store.publish(table!.id, {
    change: 'overwrite',
    add: [],
    remove: files.map(({ path }) => path),
    replaced: { version, partitions: 'all' },
  });
  expect(await rowsOf('from busy')).toEqual([[2]]);
});
