import type { DuckDBValue } from '@duckdb/node-api';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { quoted } from '../../../../services/datasets/client.ts';
import { plainRow, readValuesInsert } from '../../../../services/odps/core/plain-values.ts';
import { seeds } from '../../../helpers/seeds.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterAll(() => odps?.stop());

async function begin() {
  const session = await odps.engine.open(ROOT);
  onTestFinished(() => session.close());
  return {
    ...(await session.begin('read committed')),
    close: session.close,
    ask: (sql: string, ...values: DuckDBValue[]) => askIn(session, sql, values),
  };
}

test('the inserts of a transaction share one file for each table, in their order', async () => {
  for (const name of ['a', 'b']) await odps.ask(`create table ${name} (n int, list int[])`);
  const { ask, commit, close } = await begin();
  for (let n = 0; n < 20; n++) {
    await ask(`insert into a values ($1, ${n % 7 ? 'null' : '[1]'})`, n);
    await ask(`insert into b (n) values (${n})`);
  }
  await commit();
  expect((await odps.store.read(['a', 'b'])).map(({ files }) => files.length)).toEqual([1, 1]);
  expect((await odps.ask('select n from a')).rows.flat()).toEqual([...Array(20).keys()]);
  await close();
  expect(await odps.stored()).toEqual([]);
});

test('queries see the collected rows, and savepoints undo them, also across a query', async () => {
  await odps.ask('create table saved (n int)');
  const { ask, savepoint, commit } = await begin();
  for (const value of ['1', '1 + 1']) await ask(`insert into saved values (${value})`);
  const restore = savepoint();
  for (const _ of [1, 2]) {
    await ask('insert into saved values (3)');
    await ask('insert into saved values ((select sum(n) from saved))');
    expect((await ask('from saved')).rows.flat()).toEqual([1, 2, 3, 6]);
    await ask('insert into saved values (7)');
    restore();
  }
  await commit();
  expect((await odps.ask('from saved')).rows.flat()).toEqual([1, 2]);
});

test('a column that is dropped before the rows are stored fails the commit', async () => {
  await odps.ask('create table raced (n int, gone int)');
  const { ask, commit } = await begin();
  await ask('insert into raced values (1, 2)');
  await odps.ask('alter table raced drop gone');
  await ask('insert into raced (n) values (1 + 1)');
  await expect(commit()).rejects.toMatchObject({ code: 'TransactionConflict' });
});

const NUMBERS = /^-?(0|[1-9][0-9]{0,5}|[0-9]{9,20}|3276[78])(\.[0-9]{1,3}|\.[0-9]{17})?(e-?[0-9]{1,3})?$/;
const TIMES = /^(19|20|00)[02][04]-(02|12|13)-(01|29|30)[ T]2[34]:59:(00|59|60)(\.[0-9]{5,7})?(Z|[-+][01][03](:30)?)?$/;

test.each<[string, RegExp]>([
  ...['SMALLINT', 'BIGINT', 'DECIMAL(6,2)', 'DOUBLE', 'FLOAT'].map((type): [string, RegExp] => [type, NUMBERS]),
  ['DOUBLE', /^-?(Infinity|NaN|[019](\.[0-9]{16})?e[-+][23]0[0-9])$/],
  ['VARCHAR', /^([0-9.]{1,3}|null|[a'"\\\né😀 ]{0,5})$/u],
  ['DATE', /^(19|20|00)[02][04]-(02|12|13)-(01|29|30)$/],
  ['TIMESTAMP', TIMES],
  ['TIMESTAMP WITH TIME ZONE', TIMES],
])('each generated %s that is stored without DuckDB has the value that a single statement gives', async (type, pattern) => {
  const values = fc.sample(fc.stringMatching(pattern), seeds(1_000, 300)).flatMap((text) =>
    [text, quoted(text), `${quoted(text)}::${type}`, `${text}::${type}`, `${text}::int`].filter((value) => {
      const row = readValuesInsert(`insert into t values (${value})`)?.rows?.[0];
      return row && plainRow(row, [{ id: 1, name: 'v', type }], []);
    }),
  );
  const insert = `insert into generated values ${values.map((value) => `(${value})`)}`;
  for (const each of ['drop table if exists generated', `create table generated (v ${type})`, insert]) await odps.ask(each);
  const { ask, commit } = await begin();
  await ask(insert);
  await commit();
  const { rows } = await odps.ask('from generated');
  expect(rows.slice(values.length)).toEqual(rows.slice(0, values.length));
});
