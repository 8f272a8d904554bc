import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { linkTotalsChecks, partialInputNotes } from '../../../activities/fuxi/cursors/partial-input.ts';
import { mapRows } from '../../../services/datasets/duckdb/row-mapping.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { rowCountWarnings } from '../../../services/fuxi/core/reuse/row-counts.ts';
import { linkQueries } from '../../../services/fuxi/sql/link-queries.ts';
import type { SqlPlanner } from '../../../services/fuxi/sql-contract.ts';
import { nameJobTables } from '../../../services/odps/stages/name-job-tables.ts';

let database: DuckDBInstance;
let connection: DuckDBConnection;
beforeAll(async () => {
  database = await DuckDBInstance.create();
  connection = await database.connect();
  await connection.run(`create table last (id int); create table "changes/first.read" as
    from (values (1, 'Lyon', [{sku: 'a', n: 1}]), (2, 'Lyon', [{sku: 'a', n: 2}])) t(id, city, items)`);
});
afterAll(() => {
  connection.closeSync();
  database.closeSync();
});

const services = { sql: { mapRows: (sql, traced) => mapRows(connection, sql, traced) } as SqlPlanner };
const input = { connection: 'shop', table: 'orders', since: 'at' };
const output = { table: 't', key: ['id'] };

/** The warnings of a job. It rejects if the planner refuses the job, or the checks refuse two orders of one city. */
async function warningsOf(tasks: object): Promise<string[]> {
  const parsed = parseJob({ name: 'job', tasks });
  const linked = parsed.ok ? await linkQueries(parsed.job, nameJobTables, async () => ({ connection, close() {} })) : parsed;
  if (!linked.ok) throw new Error(JSON.stringify(linked.problems));
  const warnings: string[] = [];
  for (const task of Object.values(linked.job.tasks))
    warnings.push(...((await partialInputNotes(services, linked.job, task)).warnings ?? []));
  for (const { sql } of Object.values(await linkTotalsChecks(services, linked.job, linked.links)))
    for (const [problem] of (await connection.runAndReadAll(sql!)).getRows()) throw new Error(String(problem));
  return warnings;
}

const judge = (first: string, last = 'from first') =>
  warningsOf({ first: { input, run: { sql: first } }, last: { run: { sql: last }, output } });

it.each([
  'select id, upper(city), list_sum(amounts), case when gone then 1 end from input order by id',
  'with a as (select * exclude (n) from input), unused as (select sum(n) from input) from (from a)',
  'select id, (select sum(item.n) from unnest(items) u(item) where item.n > 0) from input',
  'from (select *, now() as loaded_at, current_timestamp::timestamp as local_at from input) order by random()',
  "select age, uuid, age(a, b), to_char(a, 'YY'), year(a), a + interval 1 day, coalesce(n, error('none')) from input",
  'select id from input union all select -id from input',
])('is silent about: %s', async (sql) => {
  expect(await judge(sql)).toEqual([]);
});

it.each([
  ['from input where not is_gone', 'filter'],
  ['with input as (from input where not is_gone) from input', 'filter'],
  ['select distinct on (city) * from input', 'chooses'],
  ['from input limit 5', 'chooses'],
  ['from input tablesample 10%', 'chooses'],
  ['from input except from other', 'chooses'],
  ['from input qualify row_number() over (partition by city) = 1', 'chooses'],
  ['select id, unnest(items) from input', 'several rows'],
  ["select id, regexp_split_to_table(city, ' ') from input", 'several rows'],
  ['from input, json_each(items)', 'several rows'],
  ['unpivot input on a, b', 'several rows'],
  ['from input left join cities using (city)', 'join'],
  ['select id, (select max(rate) from rates) from input', 'subquery'],
  ['select city, arg_max(id, "at") from input group by city', 'aggregate'],
  ['select city, sum(n) from orders where city in (select city from input) group by city', 'aggregate'],
  ['select o.id, sum(item.n) from input o, unnest(items) u(item) group by 1', 'aggregate'],
  ['select nr, city, count(*) from (select id as nr, city, unnest(items) from input) group by all', 'aggregate'],
  ['select id, due < NOW() as is_late from input', 'clock'],
  ['select id, current_date - due from input', 'clock'],
  ['select id, age(born) from input', 'clock'],
  ['select id, due < t from (select *, now() as t from input)', 'clock'],
  ['select uuid() as id from input', 'volatile'],
  ['with recursive r as (from input union all from r where false) from r', 'not known'],
])('warns of: %s', async (sql, hazard) => {
  expect(await judge(sql)).toEqual([expect.stringContaining(hazard)]);
});

it.each([
  ['select city, sum(n) from input group by city'],
  ['select city, geomean(n) from input group by city'],
  ['select id, n / (select sum(n) from input) from input'],
  ['select id, sum(n) over (partition by city) from input'],
  ["from input pivot (sum(n) for city in ('Lyon'))"],
  ['select unnest(list(id)), sum(n) from input'],
  ['select item.sku, sum(item.n) from input, unnest(items) u(item) group by all'],
  ['select city, sum(item.n) from input, unnest(items) u(item) group by city'],
  ['select id, sum(item.n) from input, unnest(items) u(item) group by rollup (id)'],
  ['with a as (select id, unnest(items, recursive := true) from input) select sku, sum(n) from a group by sku'],
  ['select city, n from input', 'select city, sum(n) from first group by city'],
  ['select id, city, unnest(items) as item from input', 'select city, sum(item.n) from first group by city'],
] as [string, string?][])('refuses: %s', async (...queries) => {
  await expect(judge(...queries)).rejects.toThrow('would replace totals by partial ones');
});

it.each([
  ['select `id`, `at` from `shop`.`orders`', []],
  ['select * from orders where not is_gone', [expect.stringContaining('filter')]],
  ['select * from orders join cities using (city)', [expect.stringContaining('join')]],
  ['select *, due < curdate() from orders', [expect.stringContaining('clock')]],
  ['select * from orders force index (a)', [expect.stringContaining('not known')]],
])("judges a source's query: %s", async (query, warnings) => {
  expect(await warningsOf({ copy: { input: { connection: 'shop', query, since: 'at' }, run: { sql: 'from input' }, output } })).toEqual(
    warnings,
  );
});

it('lets an append filter, unnest and be volatile, and a result count the new rows', async () => {
  const api = { run: { python: 'api.py#rows' }, cursor: true };
  const last = { run: { sql: 'select unnest(items), random() from api where n > 0' }, output: { table: 't', append: true } };
  expect(await warningsOf({ api, last, count: { run: { sql: 'select count(*) from api' }, result: true } })).toEqual([]);
});

it.each([
  ['a merge', { output }, 1],
  ['a merge of batches', { output, batches: 64 }, 1],
  ['an export', { output: { ...output, connection: 'other' } }, 1],
  ['a result', { result: true }, 0],
  ['a full read', { input: { connection: 'shop', table: 'orders' }, output }, 0],
])('judges a function by its batches and its number of rows: %s', async (_, fields, count) => {
  const parsed = parseJob({ name: 'job', tasks: { total: { input, run: { python: 'a.py#total' }, ...fields } } });
  const linked = parsed.ok ? await linkQueries(parsed.job, nameJobTables, async () => ({ connection, close() {} })) : parsed;
  if (!linked.ok) throw new Error(JSON.stringify(linked.problems));
  expect(rowCountWarnings(linked.job, () => 18).warnings ?? []).toHaveLength('batches' in fields ? 0 : count);
  expect(rowCountWarnings(linked.job, (name) => (name === 'total' ? 1 : 18)).warnings ?? []).toHaveLength(count);
});
