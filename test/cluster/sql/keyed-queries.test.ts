/** Queries with `cache.by`. Their rows are compared with those of the same query on the SQL service. */
import { userInfo } from 'node:os';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { TABLES_DIRECTORY } from '../../../services/base/deletion-vectors.ts';
import { newId } from '../../../services/base/ids.ts';
import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { KEPT_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { odpsService } from '../../../services/odps/contract.ts';
import { failureOf, openCluster, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

vi.setConfig({ testTimeout: 900_000 });

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, cpuPerNode: 4, memoryMiBPerNode: 4096 });
});
afterAll(() => test?.stop());

const { start, fail, sql, put } = shortJobs(() => test);
const { answer, saved } = jobCommand(() => test);

const ORDERS = 20_000;
const CUSTOMERS = 1_000;
/** With this text, the orders have 12 MiB. */
const LONG_TEXT = `concat(${Array.from({ length: 10 }, (_, i) => `sha256(id || '${i}')`)})`;
/** The command promotes as this user, and each user has own kept outputs. */
const USER = userInfo().username;
const BY_CUSTOMER = { cache: { by: ['customer'] } };

const digestOf = (rows: string) => sql(`select count(*)::int, sum(md5_number(t::varchar) % 1000000007)::varchar from (${rows}) as t`);
const storedBytes = async (): Promise<number> => (await test.pangu.usage('/')).logicalBytes;
const compact = (table: string) => test.kuafu.service(odpsService, 'nuwa://local/odps/').compact({ table }, { timeoutMs: 300_000 });

/** A schema with orders and customers. Its job joins them into a large table, and adds that up into a small one. */
async function createShop({ isLarge = true } = {}) {
  const name = newId('shop').replaceAll('-', '_');
  const orders = `${name}.orders`;
  const customers = `${name}.customers`;
  await sql(`create schema ${name}`);
  await sql(`create table ${orders} as select id, id % ${CUSTOMERS} as customer, 1 as amount, 0 as unused, ${isLarge ? LONG_TEXT : "''"} as text
    from range(${ORDERS}) as ids(id)`);
  await sql(`create table ${customers} as select range as customer, 'c' || range as name from range(${CUSTOMERS})`);
  const join = `select id, customer, amount, name, text from ${orders} left join ${customers} using (customer)`;
  const totalsOf = (rows: string) => `select customer, count(*) as orders, sum(amount) as amount from ${rows} group by customer`;
  const tasks = (more: { joined?: object; totals?: object } = {}) => ({
    joined: query(join, { ...BY_CUSTOMER, output: { table: `${name}.joined` }, ...more.joined }),
    totals: query(totalsOf('joined'), { ...BY_CUSTOMER, output: { table: `${name}.totals` }, ...more.totals }),
  });
  async function run(own: object = tasks(), more = {}) {
    const handle = await start(own, { name, user: USER, ...more });
    const { values } = await resultOf(handle).catch(async () => Promise.reject(new Error((await failureOf(handle)).message)));
    const { notes = [], warnings = [] } = await progressOf(handle);
    return { id: handle.workflowId, values, notes: notes.join('\n'), warnings };
  }
  async function expectRows(): Promise<void> {
    expect(await digestOf(`from ${name}.joined`)).toEqual(await digestOf(join));
    expect(await digestOf(`from ${name}.totals`)).toEqual(await digestOf(totalsOf(`(${join})`)));
  }
  return {
    ...{ name, orders, customers, join, tasks, run, expectRows },
    raise: (where: string) => sql(`update ${orders} set amount = amount + 1 where ${where}`),
    /** Runs the job, and checks its tables. @returns its notes */
    async check(own?: object): Promise<string> {
      const { notes } = await run(own);
      await expectRows();
      return notes;
    },
  };
}

it('runs a join and its totals for the changed keys, and writes only their rows', async () => {
  const shop = await createShop();
  expect(await shop.check()).toContain('joined: its query runs whole: no earlier result is kept');

  const before = await storedBytes();
  await shop.raise('id in (1, 2, 1002)');
  const notes = await shop.check();
  expect(notes).toContain('joined: its query runs only for 2 changed keys');
  expect(notes).toContain('totals: its query runs only for 2 changed keys');
  expect(notes).toContain('40 rows added, 40 rows removed');
  expect((await storedBytes()) - before).toBeLessThan(1 << 20);
  expect(await shop.check()).toMatch(/joined: skipped.*totals: skipped/s);

  await sql(`update ${shop.orders} set customer = if(id = 7, 8, null) where id in (7, 9)`);
  await sql(`delete from ${shop.orders} where customer = 5`);
  expect(await shop.check()).toContain('joined: its query runs only for 4 changed keys and the rows with a null in their key');

  await sql(`insert overwrite ${shop.customers} select customer, if(customer = 3, 'new', name) from ${shop.customers}`);
  expect(await shop.check()).toContain('joined: its query runs only for 1 changed key and');

  await sql(`insert overwrite ${shop.customers} from ${shop.customers} order by customer desc`);
  expect(await shop.check()).toMatch(/totals: skipped.*joined: its query need not run/s);

  await shop.raise('id % 4 = 0');
  expect(await shop.check()).toContain('joined: its query runs whole');
  await shop.raise('id = 1');
  expect(await shop.check()).toMatch(/joined: its query runs only for 1 .*totals: its query runs only for 1 /s);
  expect((await shop.run(undefined, { fresh: true })).notes).toContain('joined: its query runs whole: a fresh run was asked for');
});

it('runs whole after a change that any key may depend on, and says so in its plan', async () => {
  const shop = await createShop({ isLarge: false });
  await put(`/${shop.name}/rate.csv`, 'rate\n2\n');
  const select = (rate: string) =>
    `select customer, sum(amount * rate) / (select count(*) from ${shop.customers}) as share from ${shop.orders}, ${rate} group by all`;
  const tasks = {
    shares: query(select('input'), {
      ...BY_CUSTOMER,
      input: `/${shop.name}/rate.csv`,
      output: { path: `/${shop.name}/out`, format: 'csv' },
    }),
    all: query('select count(*)::int as n, round(sum(share), 6) as share from shares', { result: true }),
  };
  async function check(): Promise<string> {
    const { notes, values } = await shop.run(tasks);
    const [[n, share]] = (await sql(
      `select count(*)::int, round(sum(share), 6) from (${select(`'pangu://local/${shop.name}/rate.csv'`)})`,
    )) as [number[]];
    expect(values).toEqual({ all: [{ n, share }] });
    expect(await sql(`select count(*)::int, round(sum(share), 6)::double from 'pangu://local/${shop.name}/out/*.csv'`)).toEqual([
      [n, share],
    ]);
    return notes;
  }
  const forecast = await answer('plan', await saved({ name: shop.name, tasks }));
  expect(JSON.stringify(forecast)).toMatch(/a change in .*rate.csv, the table .*customers runs the whole query/);
  await check();
  await shop.raise('id = 1');
  expect(await check()).toContain('runs only for 1 changed key');
  await sql(`delete from ${shop.customers} where customer = 1`);
  expect(await check()).toContain(`runs whole: the table ${shop.customers} changed, which any key may depend on`);
  await put(`/${shop.name}/rate.csv`, 'rate\n3\n');
  expect(await check()).toContain('rate.csv changed, which any key may depend on');
  await sql(`update ${shop.orders} set unused = 1 where id < 500`);
  expect(await check()).toContain('its query need not run');
});

it('notes a key without effect, and refuses one that the result lacks', async () => {
  const shop = await createShop({ isLarge: false });
  const keyed = (select: string) => query(`select ${select} from ${shop.orders}`, BY_CUSTOMER);
  const tasks = { clock: keyed('customer, now()'), share: keyed('customer, amount / sum(amount) over ()') };
  const { notes, warnings } = await shop.run(tasks);
  expect(notes).toMatch(/clock: "cache.by" has no effect.*the clock/);
  expect(notes).toContain('share: "cache.by" has no effect');
  expect(warnings).toEqual([]);
  const forecast = await answer('plan', await saved({ name: shop.name, tasks }));
  expect(JSON.stringify(forecast).match(/has no effect/g)).toHaveLength(2);
  expect((await fail({ lacks: keyed('id') })).message).toContain('tasks.lacks.cache.by: its result has no column "customer"');
});

it('runs whole if an earlier version is gone, or a stage for the changed keys fails', async () => {
  const shop = await createShop({ isLarge: false });
  // With only the changed orders, the other customers have none.
  const select = `select customer, coalesce(n::varchar, 'no orders')::int * (select count(*) from ${shop.customers}) as n
    from ${shop.customers} left join (select customer, sum(amount) as n from ${shop.orders} group by all) using (customer)`;
  const tasks = {
    ...shop.tasks(),
    strict: query(`select customer, n, count(*) over (partition by customer) as one from (${select}) where n > 0`, {
      ...BY_CUSTOMER,
      output: { table: `${shop.name}.strict` },
    }),
  };
  await shop.check(tasks);
  await shop.raise('id = 1');
  expect(await shop.check(tasks)).toMatch(/strict: its query runs whole: a stage for its changed keys has failed: .*no orders/);
  expect(await digestOf(`select customer, n from ${shop.name}.strict`)).toEqual(await digestOf(select));

  const filesOfTables = async () => (await test.pangu.glob(`${TABLES_DIRECTORY}/*/*`)).map(({ path }) => path);
  const others = await filesOfTables();
  await sql(`insert overwrite ${shop.customers} select customer, name || '+' from ${shop.customers}`);
  const own = (await filesOfTables()).filter((path) => !others.includes(path));
  await shop.check();
  await sql(`insert overwrite ${shop.customers} select customer, if(customer = 1, '', name) from ${shop.customers}`);
  for (const path of own) await test.pangu.rm(path, { skipTrash: true });
  expect(await shop.check()).toContain(`joined: its query runs whole: the earlier version of the table ${shop.customers} is gone`);
});

/** A job with the sums of a shop's customers. `withTotal` is its query with one more row, for all customers. */
async function createReport() {
  const shop = await createShop({ isLarge: false });
  const sums = `with sums as (select customer, sum(amount) as amount from ${shop.orders} group by customer) from sums`;
  const withTotal = `${sums} union all select -1, sum(amount) from sums`;
  const tasksOf = (select: string) => ({ report: query(select, { ...BY_CUSTOMER, output: { table: `${shop.name}.report` } }) });
  const expectRows = async (select: string) => expect(await digestOf(`from ${shop.name}.report`)).toEqual(await digestOf(select));
  return { ...shop, sums, withTotal, tasksOf, expectRows };
}

it('keeps a total over a shared CTE up to date', async () => {
  const { run, raise, withTotal, tasksOf, expectRows } = await createReport();
  await run(tasksOf(withTotal));
  await raise('id = 1');
  expect((await run(tasksOf(withTotal))).notes).toContain('report: "cache.by" has no effect');
  await expectRows(withTotal);
});

it('runs whole if a row of another key disproves the key', async () => {
  const { name, run, raise, sums, tasksOf, expectRows } = await createReport();
  await run(tasksOf(sums));
  await raise('id = 1');
  // While this job has all CPUs, the proven query is swapped for one with a total.
  const blocker = await start({ wait: { run: sh('sleep 900'), resources: { cpu: 4, memoryMiB: 64 } } });
  await eventually(async () => expect((await progressOf(blocker)).tasks.wait?.running).toBe(1), 300_000);
  const handle = await start(tasksOf(sums), { name, user: USER });
  await eventually(async () => expect((await progressOf(handle)).tasks['report.keys']).toBeDefined(), 300_000);
  const [fixed] = await test.pangu.glob(`${taskDirectory((await handle.describe()).runId, 'report.keys')}/found/inputs-*`);
  const planned = JSON.parse(String(await test.pangu.readFile(fixed!.path)));
  planned.program.sql += ' union all select -1, sum(amount) from sums';
  await test.pangu.writeFile(fixed!.path, JSON.stringify(planned));
  await blocker.cancel();

  await resultOf(handle);
  expect((await progressOf(handle)).notes?.join()).toMatch(/report: its query runs whole: .*"cache.by" does not hold.* the key -1/);
  await expectRows(sums);
});

it('keeps the rows that other inputs give to unchanged keys', async () => {
  const { name, orders, run, raise, tasksOf, expectRows } = await createReport();
  await put(`/${name}/wanted.csv`, `customer\n${Array.from({ length: 50 }, (_, i) => i * 40).join('\n')}\n`);
  const select = (wanted: string) =>
    `select customer, sum(amount) as amount from ${wanted} left join ${orders} using (customer) group by all`;
  const tasks = { report: { ...tasksOf(select('input')).report, input: `/${name}/wanted.csv` } };
  await run(tasks);
  await raise('id = 40');
  expect((await run(tasks)).notes).toContain('report: its query runs only for 1 changed key');
  await expectRows(select(`'pangu://local/${name}/wanted.csv'`));
});

it('reuses no result that release 0.5 has kept, since its total may be stale', async () => {
  const { name, run, sums, tasksOf } = await createReport();
  await run(tasksOf(sums));
  for (const { path, type } of await test.pangu.glob(`${KEPT_DIRECTORY}/default/${name}/*`)) {
    if (type !== 'file') continue;
    const index = JSON.parse(String(await test.pangu.readFile(path)));
    delete index.report.key.versions['engine:keys'];
    await test.pangu.writeFile(path, JSON.stringify(index));
  }
  expect((await run(tasksOf(sums))).notes).toContain("report: its query runs whole: Feitian's SQL engine changed");
});

it('follows a trial, an undo, a failed check with its retry, and an edit of its table', async () => {
  const shop = await createShop();
  await shop.run();
  await shop.raise('id < 10');
  const trial = await shop.run(undefined, { trial: true });
  expect(trial.notes).toContain('joined: its query runs only for 10 changed keys');
  expect(await sql(`select sum(amount)::int from ${shop.name}.totals`)).toEqual([[ORDERS]]);
  await answer('promote', trial.id);
  await shop.expectRows();

  await shop.raise('id < 5');
  const undone = await shop.run();
  expect(undone.notes).toMatch(/joined: its query runs only for 5 .*totals: its query runs only for 5 /s);
  await answer('undo', undone.id);
  expect(await sql(`select sum(amount)::int from ${shop.name}.joined`)).toEqual([[ORDERS + 10]]);
  await shop.check();

  await sql(`create table ${shop.name}.faults as select 1 as fault`);
  const checked = shop.tasks({ totals: { checks: { sql: `from ${shop.name}.faults` } } });
  await shop.raise('id = 20');
  const failed = await start(checked, { name: shop.name, user: USER });
  expect((await failureOf(failed)).message).toContain('failed its checks');
  await sql(`delete from ${shop.name}.faults`);
  const retried = await shop.run(checked, { retryOf: (await failed.describe()).runId });
  expect(retried.notes).toContain('joined: its query runs only for 1 changed key');
  await shop.expectRows();

  await sql(`delete from ${shop.name}.joined where id = 5`);
  await shop.raise('id = 21');
  expect(await shop.check()).toContain('joined: its query runs whole: its earlier result is gone or was changed');
});

it('writes the whole table if another writer changes it before the commit', async () => {
  const shop = await createShop();
  await shop.run();
  await shop.raise('id < 10');
  const handle = await start(shop.tasks(), { name: shop.name, user: USER });
  await handle.executeUpdate('pause', { args: ['totals'] });
  await eventually(async () => expect((await progressOf(handle)).tasks['totals.new']?.done).toBe(1), 300_000);
  await sql(`insert into ${shop.name}.joined values (-1, 0, 0, '', '')`);
  await handle.executeUpdate('resume', { args: ['totals'] });
  await resultOf(handle);
  expect((await progressOf(handle)).notes?.join()).toContain('is written whole: a table has changed while the job published');
  await shop.expectRows();
  await shop.raise('id = 30');
  await shop.check();
});

it('gives the rows of the whole queries after generated changes', async () => {
  const random = seededRandom(RUN_SEED);
  const shop = await createShop();
  const { orders, customers } = shop;
  const someOrders = () => `id in (${Array.from({ length: 1 + random.int(20) }, () => random.int(ORDERS))})`;
  const customer = () => (random.int(4) === 0 ? 'null' : random.int(CUSTOMERS + 50));
  const changes = [
    () => shop.raise(someOrders()),
    () => sql(`update ${orders} set customer = ${customer()} where ${someOrders()}`),
    () => sql(`delete from ${orders} where ${someOrders()} or customer = ${customer()}`),
    () => sql(`insert into ${orders} select id, ${customer()}, 3, 0, text from ${orders} where ${someOrders()}`),
    () => sql(`update ${customers} set name = name || '+' where customer = ${customer()}`),
    () => sql(`delete from ${customers} where customer = ${customer()}`),
    () => sql(`insert into ${customers} values (${customer()}, 'twin')`),
    () => compact([orders, customers, `${shop.name}.joined`][random.int(3)]!),
  ];
  let byKey = 0;
  const rounds = seeds(24, 8);
  await shop.run();
  for (let round = 0; round < rounds; round++) {
    for (let left = 1 + random.int(3); left > 0; left--) await changes[random.int(changes.length)]!();
    const { id, notes } = await shop.run();
    await shop.expectRows();
    if (notes.includes('joined: its query runs only for')) byKey++;
    if (notes.includes('joined gets only') && random.int(6) === 0) await answer('undo', id);
  }
  expect(byKey).toBeGreaterThan(rounds / 3);
});
