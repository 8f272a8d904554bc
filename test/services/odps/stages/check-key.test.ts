import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Random } from '../../../../services/base/random.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { keyTextSql, newStage, nullsStage, resultStage } from '../../../../services/fuxi/core/plan/keyed-query-stages.ts';
import type { CheckedKey } from '../../../../services/fuxi/keyed-query-contract.ts';
import { createKeyChecker } from '../../../../services/odps/stages/check-key.ts';
import { inlineViews } from '../../../../services/odps/stages/inline-views.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { pickWith } from '../plan/random-columns.ts';
import { OPERATORS, randomFiles, randomQuery } from '../plan/random-queries.ts';
import { randomReport } from './random-reports.ts';

const checkKey = createKeyChecker();
const columnsOf = (types: Record<string, string>) => Object.entries(types).map(([name, type]) => ({ name, type }));

const SHOP = {
  orders: columnsOf({ id: 'BIGINT', customer: 'BIGINT', amount: 'DOUBLE', day: 'DATE', region: 'VARCHAR', small: 'INTEGER' }),
  customers: columnsOf({ customer: 'BIGINT', name: 'VARCHAR', parent: 'BIGINT' }),
};

const SUM = 'select customer, sum(amount) as amount from orders group by customer';
const SUMS = `with sums as (${SUM})`;

/** The keyed inputs. A star marks one whose changes reach the rows with a null key. */
async function keyedInputs(sql: string, by = 'customer'): Promise<string> {
  const checked = await checkKey({ sql }, SHOP, by.split(' '), Object.keys(SHOP));
  if (!('inputs' in checked)) return Object.values(checked).join();
  return Object.entries(checked.inputs)
    .map(([name, { reachesNulls }]) => name + (reachesNulls ? '*' : ''))
    .join(' ');
}

it.each([
  ['select customer, sum(amount) from orders group by customer; -- done', 'orders'],
  ['select customer, list(id order by id) from orders group by customer', 'orders'],
  ['from orders join customers using (customer)', 'orders customers*'],
  ['from orders full join customers using (customer)', 'orders customers'],
  ['select c.customer, amount from orders left join customers c using (customer)', 'orders* customers*'],
  ['from orders qualify row_number() over (partition by customer order by day, id) = 1', 'orders'],
  ['select customer from customers except select customer from orders', 'orders customers'],
  ['select customer, count(*) from orders where customer > 500 group by all', 'orders'],
  ['select customer, amount / (select count(*) from customers) from orders', 'orders'],
  ['select customer, amount / sum(amount) over () from orders', ''],
  ['select customer, amount / (select sum(amount) from orders) from orders', ''],
  ['select customer, sum(amount) from orders group by rollup (customer)', ''],
  ['select customer + 1 as customer from orders', ''],
  ['select small::bigint as customer from orders', ''],
  ['select a.customer, b.name from customers a join customers b on a.parent = b.customer', ''],
  ['select customer from customers union all select parent from customers', ''],
  [
    `select customer, amount from orders where customer < 200
     union all from (select customer, sum(amount) over () from orders) where customer >= 200`,
    '',
  ],
  [`${SUMS} from sums union all from sums`, 'orders'],
  [`${SUMS} from sums join sums as again using (customer)`, 'orders*'],
  [`${SUMS} from sums union all select 0, sum(amount) from sums`, ''],
  [`${SUMS} from sums union all select 101, sum(amount) from sums`, ''],
  [`${SUMS}, report as (from sums union all select 0, max(amount) from sums) from report union from report`, ''],
  [`${SUMS} from sums where customer < 200 union all from (select customer, sum(amount) over () from sums) where customer >= 200`, ''],
  [`from (${SUM}) union all select 0, sum(amount) from (${SUM})`, ''],
  ['select b.* from orders a, lateral (select a.customer, a.amount union all select 0, a.amount) b', ''],
  ['from orders where exists (from customers where customers.parent = orders.customer)', 'orders'],
  ['from range(100) as spine(customer) left join orders using (customer)', 'orders*'],
])('finds the keyed inputs of %s', async (sql, inputs) => expect(await keyedInputs(sql)).toBe(inputs));

it('needs each column of a key in a table, and no collation', async () => {
  expect(await keyedInputs("from orders join customers using (customer) where day >= '2024-01-01'", 'Customer day')).toBe('orders');
  expect(await keyedInputs('select region collate nocase as region, count(*) from orders group by all', 'region')).toBe('');
});

it.each([
  ['from orders order by id', 'it has "order by"'],
  ['select customer, first(id) from orders group by all', 'first without "order by"'],
  ['select id from orders', 'its result has no column "customer"; the columns are id'],
  ['select amount as customer from orders', 'has the type DOUBLE'],
  ['from nothing', "it can't be planned from the columns of its inputs: Catalog Error"],
])('says why %s has no key', async (sql, reason) => expect(await keyedInputs(sql)).toContain(reason));

const COLUMNS = columnsOf({ k: 'BIGINT', n: 'INTEGER', s: 'VARCHAR', d: 'DOUBLE', day: 'DATE' });
const TABLES = { large: COLUMNS, other: COLUMNS, small: COLUMNS };
const NAMES = Object.keys(TABLES);
const CHANGES = 4;

const withoutLastDigits = (_: string, value: unknown) => (typeof value === 'number' ? Math.round(value * 1e6) : value);

const parsed = parseJob({ name: 'job', tasks: { task: { run: { sql: 'select 1' } } } });
const task = (parsed.ok && parsed.job.tasks.task) as Parameters<typeof newStage>[0];
const sqlOf = ({ program }: typeof task) => (program.kind === 'sql' ? inlineViews(program.sql, program.views ?? []) : '');

let connection: DuckDBConnection;
beforeAll(async () => {
  connection = await (await DuckDBInstance.create(':memory:', { threads: '1' })).connect();
});
afterAll(() => connection.closeSync());
const rows = async (sql: string) => (await connection.runAndReadAll(sql)).getRowsJson();

async function createTables(rowsOf: () => string): Promise<void> {
  for (const name of NAMES)
    await rows(`create or replace table ${name} as ${rowsOf()}; create or replace view "whole/${name}" as from memory.main.${name}`);
}

/** Replaces a row of one table, and lists the keys of the old and the new row. @returns whether the rows with a null key must be computed */
async function change(random: Random, table: string, { key, reachesNulls }: CheckedKey['inputs'][string]): Promise<boolean> {
  await rows(`create or replace table gone as select *, rowid as id from ${table} limit 1 offset ${random.int(4)};
    create or replace table come as ${randomFiles(random, 1)[0]} limit 1;
    delete from ${table} where rowid in (select id from gone); insert into ${table} from come;
    create or replace table "changed/keys" as select distinct ${key.map((name, i) => `${name}::varchar as k${i}`)}, ${keyTextSql(key)} as key
      from (from gone union all by name from come)`);
  return reachesNulls || (await rows(`from "changed/keys" where key = 'null'`)).length > 0;
}

/** Changes keyed inputs, and compares the stages with the whole query. No stage may disprove a proven key. @returns whether an input is keyed */
async function compareByKey(random: Random, sql: string, by: string[]): Promise<boolean> {
  const checked = await checkKey({ sql }, TABLES, by, NAMES);
  if (!('inputs' in checked) || Object.keys(checked.inputs).length === 0) return false;
  const texts = async (result: string) => (await rows(result)).map((row) => JSON.stringify(row, withoutLastDigits)).sort();
  for (let round = 0; round < CHANGES; round++) {
    const [table, input] = pickWith(random)(Object.entries(checked.inputs));
    const about = `by ${by}, after a change in ${table}: ${sql}`;
    await rows(`create or replace table earlier as ${sql}`);
    const hasNulls = await change(random, table, input);
    const adding = rows(`create or replace table added as ${sqlOf(newStage(task, { sql }, checked, TABLES))}`);
    await expect(adding, about).resolves.toBeDefined();
    if (hasNulls) await rows(`insert into added ${sqlOf(nullsStage(task, { sql }, checked, NAMES))}`);
    const byKey = sqlOf(resultStage(task, checked, hasNulls ? ['new', 'nulls'] : ['new']));
    expect(await texts(byKey), about).toEqual(await texts(sql));
  }
  return true;
}

/** Runs the stage `new` for the key 1, as if `large` were proven to be keyed. It has two rows for each of the keys 0 to 2. */
async function newRowsOf(sql: string, provenSql: string): Promise<unknown> {
  await createTables(() => `select range % 3 as k, 1 as n, '' as s, 0::double as d, null::date as day from range(6)`);
  await rows(`create or replace table "changed/keys" as select '1' as k0, '1:1' as key`);
  const checked = (await checkKey({ sql: provenSql }, TABLES, ['k'], ['large'])) as CheckedKey;
  return rows(sqlOf(newStage(task, { sql }, checked, TABLES)));
}

const COUNTS = 'select k, count(*) as n from large group by k';
const ALL_COUNTS = `select k, counts.n from (select distinct k from other) left join (${COUNTS}) as counts using (k)`;

it.each([
  [`${COUNTS} union all select 7, count(*) from large`, COUNTS, '7'],
  [`${COUNTS} union all select 7, count(*) from large where k = 2`, COUNTS, '7'],
  ['select k, count(*) as n from large group by rollup (k)', COUNTS, 'null'],
  [`select k, n + (select count(*) from large) as n from (select k, 0 as n from other)`, ALL_COUNTS, '[02]'],
])('a run disproves the key of %s', async (sql, provenSql, key) => {
  await expect(newRowsOf(sql, provenSql)).rejects.toThrow(new RegExp(`"cache.by" does not hold.* the key ${key}$`));
});

it('a run accepts the rows of other keys that come from other inputs', async () => {
  expect(await newRowsOf(ALL_COUNTS, ALL_COUNTS)).toEqual([['1', '2']]);
});

it('gives the rows of the whole query after changes in the keyed inputs of random queries', { timeout: 600_000 }, async () => {
  const random = seededRandom(RUN_SEED);
  let keyed = 0;
  const queries = seeds(400, 45);
  for (let i = 0; i < queries; i++) {
    await createTables(() => randomFiles(random, 1)[0]!);
    const sql = randomQuery(random, NAMES, OPERATORS[i % OPERATORS.length]!, 1 + (i % 2));
    const names = (await rows(`describe ${sql}`))
      .filter(([, type]) => /^(BIGINT|INTEGER|VARCHAR|DATE)$/.test(`${type}`))
      .map(([name]) => `${name}`);
    const by = [0, 1].slice(random.int(4) > 0 ? 1 : 0).map(() => names[random.int(Math.min(names.length, 8))]!);
    if (names.length > 0 && (await compareByKey(random, sql, by))) keyed++;
  }
  expect(keyed).toBeGreaterThan(queries / 10);
});

it('gives the rows of the whole query for random reports with CTEs, set operations and constant keys', { timeout: 600_000 }, async () => {
  const random = seededRandom(RUN_SEED);
  let keyed = 0;
  const queries = seeds(400, 50);
  for (let i = 0; i < queries; i++) {
    await createTables(() => randomFiles(random, 1)[0]!);
    if (await compareByKey(random, randomReport(random, NAMES.slice(0, 2)), ['id'])) keyed++;
  }
  expect(keyed).toBeGreaterThan(queries / 20);
});
