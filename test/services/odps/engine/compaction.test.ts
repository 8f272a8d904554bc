import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createDueTables } from '../../../../services/odps/compaction/due-tables.ts';
import { planCompaction } from '../../../../services/odps/core/plan-compaction.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let sql: EngineUnderTest;
beforeAll(async () => {
  sql = await startEngine();
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => sql.stop());

const compact = (table: string) => sql.engine.compact(table, new AbortController().signal);
const totals = async (table: string) => (await sql.ask(`select count(*)::int, sum(n)::int from ${table}`)).rows[0];

async function createSmallFiles(table: string) {
  await sql.ask(`create table ${table} (n int)`);
  await Promise.all(Array.from({ length: 16 }, (_, n) => sql.ask(`insert into ${table} values (${n})`)));
}

/** Runs `work` between the next upload and its publication. */
function afterNextUpload(work: () => Promise<unknown>) {
  const { store } = sql.store;
  vi.spyOn(sql.store, 'store').mockImplementationOnce((...args) => store(...args).finally(work));
}

test('files are merged by partition and size, but not those of a single statement', () => {
  const files = (size: number, day: string, path = (i: number) => `${i}x-000000.parquet`) =>
    Array.from({ length: 16 }, (_, i) => ({ path: path(i), size, partition: [day] }));
  const due = [files(100, 'a'), files(100, 'b'), files(2 << 20, 'a')];
  const left = [files(16 << 20, 'a'), files(100, 'c').slice(1), files(100, 'd', (i) => `x-${i}.parquet`)];
  expect(planCompaction([...due, ...left].flat())).toEqual(due);
});

test('a compaction yields to a transaction that has begun to change rows meanwhile, and is due again after it', async () => {
  await createSmallFiles('held');
  const [session, dueTables] = [await sql.engine.open(ROOT), createDueTables(sql.db)];
  onTestFinished(() => session.close());
  const transaction = await session.begin('read committed');
  afterNextUpload(() => askIn(session, 'update held set n = 100 where n = 0'));
  expect([await compact('held'), await dueTables()]).toEqual([0, []]);
  await transaction.commit();
  expect([await dueTables(), await compact('held'), await dueTables()]).toEqual([['held'], 16, []]);
  expect(await totals('held')).toEqual([16, 220]);
});

test.each(['repeatable read', 'serializable'] as const)('a compaction within a %s transaction is no conflict', async (isolation) => {
  const table = isolation.replace(' ', '_');
  await createSmallFiles(table);
  const session = await sql.engine.open(ROOT);
  onTestFinished(() => session.close());
  const transaction = await session.begin(isolation);
  await askIn(session, `from ${table}`);
  expect(await compact(table)).toBe(16);
  // The snapshot must not move past this row.
  if (isolation !== 'serializable') await sql.ask(`insert into ${table} values (0)`);
  await askIn(session, `update ${table} set n = n + 1`);
  await transaction.commit();
  expect((await totals(table))![1]).toBe(136);
});

test('a deleted row does not come back with the merged file, which is removed', async () => {
  await createSmallFiles('raced');
  afterNextUpload(() => sql.ask('delete from raced where n = 15'));
  expect([await compact('raced'), await totals('raced')]).toEqual([0, [15, 105]]);
  expect(await sql.pangu.glob(`/.odps/tables/${(await sql.store.read(['raced']))[0]!.id}/*`)).toHaveLength(16);
});

test('an update that a compaction overtakes is applied once', async () => {
  await createSmallFiles('overtaken');
  afterNextUpload(async () => expect(await compact('overtaken')).toBe(16));
  await sql.ask('update overtaken set n = n + 100 where n = 3');
  expect(await totals('overtaken')).toEqual([16, 220]);
});

test('with compactions beside random changes, each version has the rows that DuckDB had', async () => {
  const [random, model] = [seededRandom(RUN_SEED), await (await DuckDBInstance.create()).connect()];
  const create = 'create table t (id int, day text, tags text[], price decimal(9, 2))';
  await Promise.all([sql.ask(`${create} partitioned by (day)`), model.run(create)]);
  const expected = new Map<number, unknown>();
  let merged = 0;
  for (let id = 0; id < seeds(180, 60) || merged === 0; id++) {
    const others = [
      `update t set price = price + 1 where id = ${random.int(id + 1)}`,
      `delete from t where id = ${random.int(id + 1)}`,
      `alter table t add c${id} int`,
    ];
    const insert = `insert into t (id, day, tags, price) values (${id}, ${random.int(4) ? 'null' : "'a/b'"}, ['x', null], ${id}.25)`;
    const statement = others[random.int(15)] ?? insert;
    merged += (await Promise.all([compact('t'), sql.ask(statement), model.run(statement)]))[0];
    if (id % 6 === 5) expected.set((await sql.store.read(['t']))[0]!.version, (await model.runAndReadAll('from t order by id')).getRows());
  }
  for (const [version, rows] of expected) expect((await sql.ask(`from t at (version => ${version}) order by id`)).rows).toEqual(rows);
});
