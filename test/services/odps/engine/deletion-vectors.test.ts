import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { storedPathsOf, vectorAt } from '../../../../services/base/deletion-vectors.ts';
import { DAY_MS } from '../../../../services/base/units.ts';
import { storedRows } from '../../../../services/odps/loads/table-rows.ts';
import { removeLeftovers } from '../../../../services/odps/store/remove-leftovers.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterAll(() => odps?.stop());

const ROWS = 'select range::int as id, md5(range::text) as text from range(20000)';
const stored = async (name: string) => (await odps.store.read([name]))[0]!;
const vectorsOf = async (name: string) => (await stored(name)).files.filter(({ path }) => vectorAt(path));
const answerTo = async (query: string) => (await odps.ask(query)).rows.join(' ');

test.each(['', 'temp'])('a transaction marks rows of a file that it has written to a %s table', async (kind) => {
  const session = await odps.engine.open(ROOT);
  onTestFinished(() => session.close());
  const transaction = await session.begin('read committed');
  for (const each of [`create ${kind} table own as ${ROWS}`, 'delete from own where id < 10', 'update own set id = 0 where id = 10'])
    await askIn(session, each);
  await transaction.commit();
  expect((await askIn(session, 'select count(text)::int, min(id) from own')).rows).toEqual([[19_990, 0]]);
});

test('limits, minimums, nested columns and `returning` see only live rows', async () => {
  await odps.ask(`create table t as select *, {a: [id]} as nested, date '2026-01-01' + id // 100 as day from (${ROWS})`);
  expect(await answerTo('delete from t where id = 19999 returning nested.a[1]')).toBe('19999');
  await odps.ask('delete from t where id < 200');
  expect(await answerTo('select min(id), max(id), count(*) from t')).toBe('200,19998,19799');
  expect(storedRows(await stored('t')).firstDays).toEqual({ day: '2026-01-03' });
  await odps.ask('insert into t (id) from range(500)');
  expect((await odps.ask('select id from t limit 19900')).rows).toHaveLength(19_900);
  expect(await answerTo('select id from t limit 2 offset 1')).toBe('201 202');
});

test('columns may have the names of the virtual ones of DuckDB', async () => {
  await odps.ask(`create table clash as select *, 7 as file_row_number, 3 as "File_Index" from (${ROWS})`);
  await odps.ask('update clash set file_index = 4 where id = 5');
  await odps.ask('delete from clash where id < 5');
  expect(await answerTo('select count(*), min(id), sum(file_index), max(file_row_number) from clash')).toBe('19995,5,59986,7');
});

test('a data file stays while a vector needs it, and a damaged vector is an error', async () => {
  await odps.ask(`create table kept as ${ROWS}`);
  for (const id of [1, 2]) await odps.ask(`delete from kept where id = ${id}`);
  const [{ id }, { path }] = [await stored('kept'), (await vectorsOf('kept'))[0]!];
  await odps.pangu.writeFile(path, 'damaged');
  await expect(odps.ask('from kept')).rejects.toThrow('is damaged');
  const filesLeft = () =>
    removeLeftovers(odps.db, odps.pangu, Date.now() + 3 * DAY_MS).then(() => odps.pangu.glob(`/.odps/tables/${id}/*`));
  expect((await filesLeft()).map((file) => file.path).sort()).toEqual(storedPathsOf(path).sort());
  await odps.ask('truncate kept');
  expect(await filesLeft()).toEqual([]);
});

test("a user's file with the name of a vector opens no table", () => {
  const name = 'x.1.100.table.file.dv';
  expect(vectorAt(`/.odps/tables/table/${name}`)?.dataFile).toBe('/.odps/tables/table/file.parquet');
  for (const directory of ['/teams/a', '/.odps/lent/a', '/.odps/tables/../../a', '/.fuxi/programs/.loads'])
    expect(vectorAt(`${directory}/${name}`)).toBeUndefined();
});
