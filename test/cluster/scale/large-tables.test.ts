/** Queries whose input or result is large enough for several instances. Each result is compared with that of one DuckDB. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leftovers, openCluster, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

const ROWS = 3_000_000;
const duckdb = await (await DuckDBInstance.create()).connect();
let test: TestCluster;
const { run, start, fail, notes, sql, why } = shortJobs(() => test);
const local = async (text: string) => (await duckdb.runAndReadAll(text.replaceAll("'/in/", `'${test.dir}/`))).getRows();
const digestOf = (rows: string): string => `select count(*)::varchar, sum(hash(t::varchar))::varchar from (${rows}) t`;
const expectRows = async (table: string, rows: string) => expect(await sql(digestOf(`from ${table}`))).toEqual(await local(digestOf(rows)));

beforeAll(async () => {
  test = await openCluster({ nodes: 3, cpuPerNode: 1, memoryMiBPerNode: 1024 });
  const files = {
    'events.parquet': `select range as id, if(range % 10 < 9, 0, range) as customer, md5(range::varchar) as token, range % 3 as region from range(${ROWS})`,
    'customers.parquet': `select range as customer, hash(range) as score from range(${ROWS / 2})`,
    'notes.csv': `select range as id, 'a "' || md5(range::varchar) || '",' || repeat(chr(10) || '1,2', range % 20) as note from range(${ROWS / 2})`,
  };
  for (const [name, rows] of Object.entries(files)) {
    await local(`copy (${rows}) to '/in/${name}'`);
    await test.pangu.writeFile(`/in/${name}`, await readFile(join(test.dir, name)), { parents: true });
  }
});
afterAll(() => test?.stop());

const EVENTS = "'/in/events.parquet'";
/** Too small a container for these inputs, so that they run in stages. */
const SMALL = { resources: { cpu: 0.25, memoryMiB: 256 } };

describe('a SQL table', () => {
  const filter = `from ${EVENTS} where id % 7 > 0`;

  it("takes its task's files, which later runs find there, and never take away", async () => {
    const tasks = { rows: query(filter, { output: { table: 'taken' }, checks: { notNull: ['id'], rowsMin: 1 } }) };
    const first = await run(tasks);
    expect(Object.keys(first.tasks)).toEqual(['rows', 'rows.checks']);
    expect(first.tasks).toMatchObject({ rows: { instances: 3 }, 'rows.checks': { done: 1, attemptMs: 0 } });
    expect(await sql('select id::int from taken where id in (1, 2999999)')).toEqual([[1], [2999999]]);
    expect((await run(tasks)).tasks.rows!.skipped).toBe(3);
    await sql('delete from taken where id = 1');
    expect((await run(tasks)).tasks).toMatchObject({ rows: { skipped: 3 }, 'rows.load': { done: 3 } });
    await expectRows('taken', filter);
    await expectRows('taken at (version => 1)', filter);
    await sql('drop table taken');
    await run(tasks);
    await expectRows('taken', filter);
  });

  it('of another form is written by a further task, also if a node dies', async () => {
    await sql('create table converted (token text, id int, region int, fee int default 5) partitioned by (region)');
    const handle = await start({ rows: query(`select id, token, region ${filter}`, { output: { table: 'converted' } }) });
    await expect.poll(async () => (await progressOf(handle)).tasks['rows.load']?.running, { timeout: 60_000 }).toBe(3);
    await test.cluster.holdNode('node-2');
    const { tasks } = await resultOf(handle).finally(() => test.cluster.releaseNode('node-2'));
    expect(tasks['rows.load']!.failedAttempts + tasks['rows.load']!.backups).toBeGreaterThan(0);
    await expectRows('converted', `select token, id, region, 5 as fee ${filter}`);
  });

  it('refuses one null among millions of rows', async () => {
    await sql('create table required (id bigint not null, token text)');
    const rows = `select nullif(id, 2999999) as id, token from ${EVENTS}`;
    expect((await fail({ rows: query(rows, { output: { table: 'required' } }) })).message).toContain(
      'null does not fit into the column id',
    );
    expect(await fail({ rows: query(rows, { output: { table: 'unchecked' }, checks: { notNull: ['id'] } }) })).toMatchObject({
      type: 'CheckFailed',
    });
    expect(await sql('from required')).toEqual([]);
    expect(await leftovers(test.pangu)).toEqual([]);
  });
});

it('a grouping needs no stages on nodes that share their cores', async () => {
  const rows = `select left(token, 2) as prefix, count(*) as n from ${EVENTS} group by all`;
  const { tasks } = await run({ rows: query(rows, { output: { table: 'grouped' } }) });
  expect(Object.keys(tasks)).toEqual(['rows']);
  await expectRows('grouped', rows);
});

it('a directory keeps its one file, and a note says so', async () => {
  expect(await notes({ rows: query(`from ${EVENTS}`, { output: '/out/one' }) })).toContain('"parts": true');
  expect(await test.pangu.glob('/out/one/*')).toHaveLength(1);
});

it('an instance without input publishes no Parquet file of 0 bytes', async () => {
  await test.pangu.writeFile('/in/few.csv', 'a,b\n1,2\n');
  await run({ rows: query('from input', { input: '/in/few.csv', instances: 3, output: '/out/few' }) });
  expect((await test.pangu.glob('/out/few/*')).map(({ size }) => size > 0)).toEqual([true]);
});

it('"order by" gives ordered parts, which a later task and a SQL table keep in order', async () => {
  const { tasks, values } = await run({
    rows: query(`from ${EVENTS} order by token desc`, { ...SMALL, output: { path: '/out/sorted', parts: true } }),
    stored: query('from rows', { output: { table: 'sorted' } }),
    first: query('select token from rows limit 1', { result: true }),
  });
  expect(tasks.rows!.instances).toBeGreaterThan(3);
  for (const [i, { path }] of (await test.pangu.glob('/out/sorted/*')).entries())
    await writeFile(join(test.dir, `sorted-${100 + i}.parquet`), await test.pangu.readFile(path));
  const disorder = (table: string) =>
    `select count(*)::int, count_if(token > before)::int from (select token, lag(token) over () as before from ${table})`;
  expect(await local(disorder("'/in/sorted-*.parquet'"))).toEqual([[ROWS, 0]]);
  expect(await sql(disorder('sorted'))).toEqual([[ROWS, 0]]);
  expect([[values!.first![0]!.token]]).toEqual(await local(`select max(token) from ${EVENTS}`));
});

it.each([
  ['left', /instances share it/],
  ['full', /can't be divided/],
])('a skewed %s join', async (kind, reason) => {
  const rows = `select id, token, score from ${EVENTS} ${kind} join '/in/customers.parquet' using (customer)`;
  const handle = await start({ rows: query(rows, { ...SMALL, output: { table: `joined_${kind}` } }) });
  await resultOf(handle);
  expect(await why(handle, 'skew')).toEqual([expect.stringMatching(reason)]);
  await expectRows(`joined_${kind}`, rows);
});

it.each([
  ['input', { input: '/in/notes.csv' }],
  ["'/in/notes.csv'", {}],
])('several instances read one CSV file with line breaks in its values, as %s', async (table, input) => {
  const { tasks } = await run({ rows: query(`from ${table}`, { ...input, output: { table: 'notes' } }) });
  expect(tasks.rows!.instances).toBeGreaterThan(1);
  await expectRows('notes', "from read_csv('/in/notes.csv', parallel = false)");
});
