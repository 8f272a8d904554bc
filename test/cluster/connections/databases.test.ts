import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { quoted } from '../../../services/base/sql-quote.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { failureOf, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { OUTSIDE_PASSWORD, type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND, feitian } from '../../infra/feitian.ts';
import { MARIADB_TYPES, POSTGRES_TYPES } from '../../services/connections/databases/type-cases.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 4, memoryMiBPerNode: 4096 });
});
afterAll(() => test?.stop());

const { start, run, fail, sql } = shortJobs(() => test);
const job = (...args: string[]) => feitian(['job', ...args, '--dir', test.dir]);
const setConnection = (input: string, ...args: string[]) =>
  spawnSync(process.execPath, [COMMAND, 'connection', 'set', ...args, '--dir', test.dir], { input, encoding: 'utf8' });

const DIALECTS = {
  postgres: {
    time: 'timestamptz',
    now: 'now()',
    readers: "select pid as id from pg_stat_activity where usename = 'app' and wait_event = 'PgSleep'",
    kill: 'select pg_terminate_backend',
    sleep: 'length(pg_sleep(60)::text)',
    types: POSTGRES_TYPES.filter(([type]) => !['mood', 'pair', 'price'].includes(type)),
    literal: quoted,
    printed: (column: string) => `${column}::text`,
  },
  mysql: {
    time: 'timestamp(6)',
    now: 'now(6)',
    readers: "select id from information_schema.processlist where user = 'app' and state = 'User sleep'",
    kill: 'kill',
    sleep: 'sleep(60)',
    types: MARIADB_TYPES,
    literal: (text: string) => (text.startsWith('0x') ? text : quoted(text.replaceAll('\\', '\\\\'))),
    printed: (column: string) => `hex(cast(${column} as binary))`,
  },
};

for (const kind of ['postgres', 'mysql'] as const)
  describe.skipIf(kind === 'mysql' && lacks('mariadb-install-db'))(kind, () => {
    const { time, now, readers, kill, sleep, types, literal, printed } = DIALECTS[kind];
    let source: OutsideDatabase;
    beforeAll(async () => {
      source = await startOutsideDatabase(kind);
      expect(setConnection(`${source.url}\n`, kind)).toMatchObject({ status: 0 });
    });
    afterAll(() => source?.stop());

    const create = (table: string) =>
      source.query(`create table ${table} (id int primary key, v int, updated_at ${time} not null default ${now})`);
    const copy = (table: string, more: object = {}) => ({
      copy: query('from input', {
        input: { connection: kind, table, since: 'updated_at' },
        output: { table: `${kind}_${table}`, key: ['id'] },
        ...more,
      }),
    });
    const outside = async (table: string) => (await source.query(`select id, v from ${table} order by id`)).map(Object.values);
    const inside = (table: string) => sql(`select id, v from ${kind}_${table} order by id`);

    it('ends with the rows of the source, after slow writers, overlapping runs and kills', async () => {
      await create('busy');
      let isRunning = true;
      const write = async (writer: number): Promise<void> => {
        const [random, client] = [seededRandom(RUN_SEED + writer), await source.connect()];
        for (let n = 0; isRunning; n++) {
          await client.query('begin');
          await client.query(`insert into busy (id, v) values (${10 * n + writer}, 0)`);
          await client.query(`update busy set v = v + 1, updated_at = ${now} where id = ${10 * random.int(n + 1) + writer}`);
          await delay(random.int(writer === 0 ? 100 : 4_000));
          await client.query('commit');
        }
        await client.end();
      };
      // This follows the largest timestamp that it has seen, and shows that the writers do commit late.
      const naive = { seen: new Map<unknown, unknown>(), since: '2000-01-01' };
      const readNaively = async (): Promise<void> => {
        for (const { id, v, at } of await source.query(
          `select id, v, concat(updated_at) as at from busy where updated_at >= '${naive.since}' order by updated_at`,
        )) {
          naive.seen.set(id, v);
          naive.since = String(at);
        }
      };
      const [writers, random] = [[0, 1, 2, 3].map(write), seededRandom(RUN_SEED)];
      for (let round = 0; round < 8; round++) {
        await readNaively();
        const [first, second] = [await start(copy('busy')), await start(copy('busy'))];
        await delay(random.int(2_500));
        if (round === 4) await test.cluster.holdNode('node-1').then(() => test.cluster.releaseNode('node-1'));
        else if (round % 3 > 0) await (random.int(2) ? first.cancel() : first.terminate()).catch(() => {});
        await Promise.all([first.result().catch(() => {}), resultOf(second)]);
      }
      isRunning = false;
      await Promise.all(writers);
      await Promise.all([run(copy('busy')), readNaively()]);
      const rows = await outside('busy');
      expect(await inside('busy')).toEqual(rows);
      expect(naive.seen).not.toEqual(new Map(rows as [unknown, unknown][]));
    });

    it('publishes nothing and leaves the cursor after a wrong password, a dropped column and a broken connection', async () => {
      await create('fragile');
      await source.query("insert into fragile values (1, 1, '2020-01-01')");
      const view = (v: string) => source.query(`drop view if exists shown; create view shown as select id, ${v} updated_at from fragile`);
      const input = { connection: kind, query: 'select * from shown', since: 'updated_at' };
      const shown = copy('shown', { input, retry: { maxAttempts: 1 } });
      await view('v,');
      await run(shown);
      await source.query('insert into fragile (id, v) values (2, 2)');

      const wrong = source.url.replace(OUTSIDE_PASSWORD, `${OUTSIDE_PASSWORD}!`);
      expect(setConnection(wrong, kind)).toMatchObject({ status: 1, stderr: expect.stringMatching(/is not changed: .*password/) });
      setConnection(wrong, kind, '--no-check');
      expect(await fail(shown)).toMatchObject({ type: 'ConnectionRefused', message: expect.stringContaining('password') });
      setConnection(source.url, kind, '--no-check');

      await view('');
      expect((await fail(shown)).message).toContain('lack the column v');

      await view(`v + case when id = 2 then ${sleep} else 0 end as v,`);
      const cut = await start(shown);
      await source.query(`${kill}(${await eventually(async () => (await source.query(readers))[0]!.id)})`);
      expect((await failureOf(cut)).type).toBe('ConnectionFailed');
      expect(await inside('shown')).toEqual([[1, 1]]);

      await view('v,');
      expect((await run(shown)).tables).toMatchObject([{ rows: kind === 'postgres' ? 2 : 1 }]);
      expect(await inside('shown')).toEqual(await outside('fragile'));
      expect((await run(shown, { fresh: true })).tables).toMatchObject([{ rows: 2 }]);
      await sql(`drop table ${kind}_shown`);
      expect((await run(shown)).tables).toMatchObject([{ rows: 2 }]);
      expect((await lineageClient(test.kuafu, 'local').describe({ location: `${kind}_shown` })).records).toMatchObject([
        { freshness: 'fresh' },
      ]);
    });

    it('loses no row to a failed export, and lets no retry overwrite newer ones', async () => {
      await create('origin');
      await source.query('insert into origin (id, v) values (1, 1)');
      const tasks = copy('origin', { run: { sql: 'select id, v from input' }, output: { connection: kind, table: 'mirror', key: ['id'] } });
      const failExport = async (id: number): Promise<string> => {
        await source.query(`insert into origin (id, v) values (${id}, 1); alter table mirror add constraint small check (id < ${id})`);
        const handle = await start(tasks);
        expect((await failureOf(handle)).message).toContain('published, but then an export failed');
        await source.query('alter table mirror drop constraint small');
        return handle.workflowId;
      };
      await run(tasks);
      const first = await failExport(2);
      expect((await job('status', first)).stdout).toContain(`export   mirror of ${kind}: FAILED, although the job is published`);
      expect(await job('retry', first, '--wait')).toMatchObject({ code: 0 });
      expect(await outside('mirror')).toEqual(await outside('origin'));

      await failExport(3);
      const overtaken = await failExport(4);
      await source.query(`update origin set v = 2, updated_at = ${now} where id = 4`);
      await run(tasks);
      expect(await job('retry', overtaken, '--wait')).toMatchObject({ code: 0 });
      expect(await outside('mirror')).toEqual(await outside('origin'));
    });

    it('keeps the extreme values of all types through a table, a merge and an export', async () => {
      const rows = Array.from({ length: Math.max(...types.map(({ length }) => length)) }, (_, id) => {
        const given = types.map(([, , ...values]) => [values[id]].flat()[0]);
        return `(${id}, ${given.map((value) => (value === undefined ? 'null' : literal(value)))})`;
      });
      await source.query(`create table typed (id int, ${types.map(([type], i) => `c${i} ${type}`)});
        insert into typed values ${rows}; create table returned (like typed)`);
      for (const from of [{ table: 'typed' }, { query: 'select * from typed where id = 1' }])
        await run(copy('typed', { input: { connection: kind, ...from } }));
      await run({ back: query(`from ${kind}_typed`, { output: { connection: kind, table: 'returned' } }) });
      const texts = (table: string) =>
        source.query(`select ${types.map((_, i) => `${printed(`c${i}`)} as c${i}`)} from ${table} order by id`);
      expect(await texts('returned')).toEqual(await texts('typed'));
    });

    if (kind !== 'postgres') return;

    it('follows a source that begins empty and gets a column, in a table and an export', async () => {
      await create('growing');
      const [changes, input] = [
        { key: ['id'], newColumns: 'add' },
        { connection: kind, table: 'growing', since: 'updated_at' },
      ];
      const tasks = {
        orders: query('from input', { input, output: { table: 'growing', ...changes } }),
        report: query('select * exclude (updated_at) from orders', { output: { connection: kind, table: 'grown', ...changes } }),
      };
      await run(tasks);
      await source.query('insert into growing values (1, 0), (2, 0)');
      await run(tasks);
      await source.query("update growing set updated_at = '2020-01-01'; alter table growing add city text default 'Lyon'");
      await run(tasks);
      await source.query('update growing set v = 7, updated_at = now() where id = 2');
      expect((await run(tasks)).tables).toMatchObject([{ rows: 1 }]);
      const rows = [
        [1, 0, 'Lyon'],
        [2, 7, 'Lyon'],
      ];
      expect(await sql('select id, v, city from growing order by id')).toEqual(rows);
      expect((await source.query('table grown order by id')).map(Object.values)).toEqual(rows);
    });

    it('reads a large table in parallel, in one snapshot', async () => {
      await source.query(
        "create unlogged table accounts as select id, 0 as v, repeat('x', 900) as filler from generate_series(1, 220000) id; create index on accounts (id)",
      );
      const [client, handle] = [
        await source.connect(),
        await start({ all: query('from input', { input: { connection: kind, table: 'accounts' }, output: { table: 'accounts' } }) }),
      ];
      let isRunning = true;
      const result = resultOf(handle).finally(() => (isRunning = false));
      for (let id = 1; isRunning; id++)
        await client.query(`update accounts set v = v + sign(id - 110000) where id in (${id}, ${220000 - id}); select pg_sleep(0.01)`);
      await client.end();
      expect((await result).tasks.all!.instances).toBe(3);
      expect(await sql('select count(*)::int, count(distinct id)::int, sum(v)::int from accounts')).toEqual([[220_000, 220_000, 0]]);
    });

    it('reads and merges wide rows that are larger than its memory', async () => {
      const input = { connection: kind, query: 'select id, repeat(md5(id::text), 600) as body from generate_series(1, 30000) id' };
      const limits = { resources: { memoryMiB: 512 }, retry: { maxAttempts: 1, memoryMiBMax: 512 } };
      const { tables } = await run({ wide: query('from input', { input, ...limits, output: { table: 'wide', key: ['id'] } }) });
      expect(tables).toMatchObject([{ rows: 30_000 }]);
      await run({ wide: query("select 1 as id, '' as body", { output: { table: 'wide', key: ['id'] } }) });
      expect(await sql('select count(*)::int from wide')).toEqual([[30_000]]);
    });

    it('refuses totals of only the new rows', async () => {
      const input = { connection: kind, table: 'orders', since: 'updated_at' };
      const totals = query('select city, max(amount) from input group by city', { input, output: { table: 'totals', key: ['city'] } });
      await expect(run({ totals })).rejects.toThrow('would replace totals by partial ones');
    });

    it('exports a trial only with its promotion, and not over the rows of a later run', async () => {
      const job = (v: number) => ({
        name: 'tried',
        tasks: { t: query(`select 1 as id, ${v} as v`, { output: { connection: kind, table: 'tried', key: ['id'] } }) },
      });
      const ended = async (document: object) => {
        const handle = await test.submit(document);
        await handle.result();
        return (await handle.describe()).runId;
      };
      const outdated = await ended({ ...job(1), trial: true });
      await ended(job(2));
      await expect(ended({ ...job(1), promotes: outdated })).rejects.toMatchObject({ cause: { type: 'TrialOutdated' } });
      const current = await ended({ ...job(3), trial: true });
      expect(await source.query('select v::text from tried')).toEqual([{ v: '2' }]);
      await ended({ ...job(3), promotes: current });
      expect(await source.query('select v::text from tried')).toEqual([{ v: '3' }]);
    });

    it('runs the example changed-orders.yaml', async () => {
      await source.query("create table orders as select 1 as id, 'Lyon' as city, 9.5::numeric(8, 2) as amount, now() as updated_at");
      setConnection(source.url, 'shop', '--no-check');
      await resultOf(await test.submit(parse(await readFile('infra/examples/changed-orders.yaml', 'utf8'))));
      expect(await sql('select city, amount from orders')).toEqual([['Lyon', '9.50']]);
    });
  });

it('has left the password in no file of the cluster', () => {
  expect(spawnSync('grep', ['-rlFs', OUTSIDE_PASSWORD, test.dir], { encoding: 'utf8' }).stdout).toBe('');
});
