/**
 * Seeded transfers between two tables while a mirror runs. The independent answer is a view in which Postgres itself lists all rows: the mirror
 * reads it whole in the same snapshot. A third table gets odd values, and its copy must equal Postgres's own casts.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { resultOf, startUndo } from '../../../infra/operations/trials.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { failureOf, openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { mirrorJobs } from '../../helpers/mirrors.ts';
import type { OutsideClient } from '../../helpers/outside-databases.ts';
import { lacksReplication, type Server, startReplicatedPostgres } from '../../helpers/replicated-postgres.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';

const ROWS = 3_000;
const ODD_ROWS = 200;
const TOTAL = 2 * ROWS * 100;

let test: TestCluster;
let postgres: Awaited<ReturnType<typeof startReplicatedPostgres>>;
const isLacking = lacksReplication();
beforeAll(async () => {
  if (!isLacking)
    [test, postgres] = await Promise.all([openCluster({ nodes: 1, cpuPerNode: 6, memoryMiBPerNode: 6144 }), startReplicatedPostgres(150)]);
});
afterAll(() => Promise.all([test?.stop(), postgres?.stop()]));

const { mirror, start, sql } = mirrorJobs(() => test);
const random = seededRandom(RUN_SEED);
const pick = <T>(all: readonly T[]): T => all[random.int(all.length)]!;
const primary = () => postgres.servers.primary;
const readFrom = ({ url }: Server) => secretsClient(test.kuafu, 'local').setConnection({ group: 'default', name: 'shop', url });

let scale = 6;
const typesNow = () => ({ 'odd.rate': `decimal(18,${scale})`, 'odd.ratio': `decimal(18,${scale})`, '*.took': 'interval' });

/** The check covers each version that is published, also one that is replaced at once. */
const tasks = {
  copy: {
    input: { connection: 'shop', tables: 'public.*', types: typesNow(), invalid: { 'odd.*': null } },
    output: { schema: 'bank' },
    retry: { delay: '1s' },
    checks: {
      sql: [
        `select sum(balance) from (select balance from bank.a union all select balance from bank.b) having sum(balance) <> ${TOTAL}`,
        ...['a', 'b'].map((name) => {
          const [copied, read] = [
            `select id, balance, mood from bank.${name}`,
            `select id, balance, mood from bank.full_read where name = '${name}'`,
          ];
          return `(${copied} except all ${read}) union all (${read} except all ${copied})`;
        }),
      ],
    },
  },
};

const SETUP = `create type mood as enum ('calm', 'm0'); create sequence ids start ${ROWS + 1};
  create table a (id int primary key, balance numeric not null, mood mood default 'm0', filler text);
  create table b (like a including all);
  insert into a select id, 100, 'm0', md5(id::text) || md5(id || 'a') || md5(id || 'b') from generate_series(1, ${ROWS}) id;
  insert into b table a;
  create view full_read as select name, (row ->> 'id')::int as id, (row ->> 'balance')::numeric as balance, row ->> 'mood' as mood, row::text from (
    select 'a' as name, to_jsonb(a) as row from a union all select 'b', to_jsonb(b) from b) as rows;
  create materialized view totals as select 1 as id, sum(balance) as total from a; create unique index on totals (id);
  create table odd (id int primary key, rate numeric, ratio float8, price numeric(9, 2), free numeric, took interval);
  insert into odd select id, id / 7.0, id / 7.0, id, id, make_interval(days => id) from generate_series(1, ${ODD_ROWS}) id`;

function oddValuesSql(): string {
  const signed = (below: number) => random.int(2 * below) - below;
  const tie = () => `${signed(1_000)}.5 / 1e${random.int(8)}`;
  const number = () => pick([tie(), `${signed(1_000)} / ${1 + random.int(999)}.0`, `${signed(9)}e-${random.int(12)}`, "'NaN'", 'null']);
  const wide = () => pick([number(), number(), "'-Infinity'", `${signed(9)}e${10 + random.int(9)}`]);
  const took = () => `'${signed(30)} months ${signed(40)} days ${signed(1e6)}.${random.int(1e6)} seconds'`;
  const update = () =>
    `update odd set (rate, ratio, price, free, took) = (${wide()}, ${wide()}, ${number()}, ${number()}, ${took()}) where id = ${1 + random.int(ODD_ROWS)}`;
  return Array.from({ length: 20 }, update).join('; ');
}

async function expectCastsOfSource(message: string): Promise<void> {
  const cast = (value: string) =>
    `case when abs(round(${value}::numeric, ${scale})) < 1e${18 - scale} then ${value}::numeric(18, ${scale}) end`;
  const parts = ['year', 'month', 'day', 'hour', 'minute', 'microseconds'].map((unit) => `extract(${unit} from took)::bigint`);
  const rowsSql = (table: string, values: string[]) =>
    `select ${[...values, ...parts].map((value, i) => `(${value})::text as c${i}`)} from ${table} order by id`;
  const wanted = await primary().query(
    rowsSql('odd', [cast('rate'), cast('ratio'), "nullif(price, 'NaN')", "nullif(free, 'NaN')::numeric(38, 32)"]),
  );
  expect(await sql(rowsSql('bank.odd', ['rate', 'ratio', 'price', 'free::decimal(38, 32)'])), message).toEqual(wanted.map(Object.values));
}

/** Each statement keeps the total, also if its rows are gone. */
function transferSql(ids: () => number): string {
  const [[from, to], amount] = [
    pick([
      ['a', 'b'],
      ['b', 'a'],
    ]),
    random.int(5_000) / 100,
  ];
  const [target, source] = [`(select id from ${to} where id >= ${ids()} order by id limit 1 for update)`, ids()];
  const credit = `update ${to} set balance = balance + taken.amount from taken where id = (table target)`;
  const where = `where id = ${source} and exists (table target)`;
  return pick([
    `with target as ${target}, taken as (update ${from} set balance = balance - ${amount} ${where} returning ${amount} as amount) ${credit}`,
    `with target as ${target}, taken as (delete from ${from} ${where} returning balance as amount) ${credit}`,
    `with moved as (delete from ${from} where id = ${source} returning balance) insert into ${to} (id, balance) select nextval('ids'), balance from moved`,
    `update ${from} set id = nextval('ids') where id = ${source}`,
    `update ${from} set balance = balance where id = ${source}`,
  ]);
}

/** The rows below 100 belong to the transactions that commit late. */
const busyId = () => 100 + random.int(ROWS);
const quietId = () => 1 + random.int(50);

async function transact(client: OutsideClient): Promise<void> {
  const steps = Array.from(
    { length: 1 + random.int(3) },
    () => `savepoint s; ${transferSql(busyId)}; ${pick(['release s', 'release s', 'rollback to s'])}`,
  );
  // A conflict, or a migration that has renamed a label, ends only this transaction.
  // With `read committed`, a credit would miss a row whose key the other writer has just changed.
  await client
    .query(`begin isolation level repeatable read; ${steps.join('; ')}; select pg_sleep(0.05); commit`)
    .catch(() => client.query('rollback'));
}

async function whileWriting<T>(work: () => Promise<T>): Promise<T> {
  let isOver = false;
  const writers = [1, 2].map(async () => {
    const client = await primary().connect();
    for (let left = 150; !isOver && left > 0; left--) await transact(client).then(() => nextTurn());
    await client.end();
  });
  return work().finally(() => {
    isOver = true;
    return Promise.all(writers);
  });
}

let labels = 0;
const MIGRATIONS = [
  () => `alter table ${pick(['a', 'b'])} add if not exists extra int default ${random.int(9)}`,
  () => `alter table ${pick(['a', 'b'])} drop if exists extra`,
  () => `alter type mood rename value 'm${labels}' to 'm${++labels}'`,
  () => `vacuum full ${pick(['a', 'b'])}`,
  () => 'begin; lock a, b; create temp table kept as table a; truncate a; insert into a table kept; commit',
];

const EVENTS = {
  async lateCommit() {
    const client = await primary().connect();
    await client.query(`begin; savepoint s; update a set balance = balance + 1 where id = (select min(id) from a where id >= ${quietId()});
      update b set balance = balance - 1 where id = (select min(id) from b where id >= ${quietId()}); release s`);
    await primary().query('select txid_current()');
    await EVENTS.run();
    await client.query('commit').finally(client.end);
    await EVENTS.run();
  },
  run: () => whileWriting(() => mirror(tasks)),
  migrate: () => whileWriting(() => Promise.all([mirror(tasks), untilReading().then(() => primary().query(pick(MIGRATIONS)()))])),
  /** Neither statement changes a definition, so the run needs no second attempt. */
  refresh: () =>
    whileWriting(async () => {
      const statement = pick(['refresh materialized view concurrently totals', 'grant select on a, b, full_read to reader']);
      const [{ progress }] = await Promise.all([mirror(tasks), untilReading().then(() => primary().query(statement))]);
      expect(progress.tasks.copy!.failedAttempts).toBe(0);
    }),
  async lock() {
    const holder = await primary().connect();
    await holder.query(`begin; lock ${pick(['a', 'b'])}`);
    const running = mirror(tasks);
    await eventually(async () => expect(await primary().query('select from pg_locks where not granted')).not.toEqual([]), 60_000);
    await holder.query(`${transferSql(quietId)}; commit`).finally(holder.end);
    await running;
  },
  kill: () =>
    whileWriting(async () => {
      const running = mirror(tasks);
      await untilReading();
      await primary().query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'reader'");
      await running;
    }),
  terminate: () =>
    whileWriting(async () => {
      const handle = await start(tasks);
      await untilReading();
      await handle.terminate().catch(() => {});
      await mirror(tasks);
    }),
  overlap: () => whileWriting(() => Promise.all([mirror(tasks), mirror(tasks)])),
  async undo() {
    const before = await copied();
    const { handle } = await EVENTS.run();
    await resultOf(await startUndo(test.temporal, await handle.describe())).catch(async () =>
      expect.fail((await failureOf(handle)).message),
    );
    expect(await copied()).toEqual(before);
    await EVENTS.run();
  },
  async edit() {
    await sql(`update bank.${pick(['a', 'b'])} set balance = 0 where id % 7 = ${random.int(7)}`);
    await EVENTS.run();
  },
  async oddValues() {
    await primary().query(oddValuesSql());
    await EVENTS.run();
  },
  async retype() {
    scale = (scale + 1 + random.int(7)) % 8;
    tasks.copy.input.types = typesNow();
    await EVENTS.oddValues();
  },
  /** The database gets back its old rows with their old transaction ids, in files of the same names. */
  async restore() {
    await primary().query("select pg_terminate_backend(pid, 10000) from pg_stat_activity where usename = 'reader'");
    await primary().query('create database saved template postgres');
    await EVENTS.oddValues();
    await primary().query('drop database postgres with (force)', 'saved');
    await primary().query('create database postgres template saved', 'saved');
    await primary().query('drop database saved with (force)');
    await EVENTS.run();
  },
  async standby() {
    await postgres.untilReplayed();
    await readFrom(postgres.servers.standby);
    await EVENTS.run();
    await EVENTS.lateCommit();
    await readFrom(primary());
  },
  async failover() {
    await postgres.untilReplayed();
    await postgres.failOver(() => EVENTS.run());
    await readFrom(primary());
    // The new primary uses the ids of the lost transactions again.
    await primary().query('do $$begin for i in 1..3000 loop perform txid_current(); commit; end loop; end$$');
    await EVENTS.run();
  },
};

const untilReading = () =>
  eventually(async () => expect(await primary().query("select from pg_stat_activity where usename = 'reader'")).not.toEqual([]));

/** A decimal of the copy has trailing zeros, and a row of the source has none. */
const normalized = (json: unknown) => {
  const { balance, ...others } = JSON.parse(String(json));
  return JSON.stringify([Number(balance), Object.entries(others).sort()]);
};
const copied = async () =>
  (await sql('select to_json(t) from bank.a t union all select to_json(t) from bank.b t')).flat().map(normalized).sort();

it.skipIf(isLacking)('each published version has the total and the rows of its snapshot', { timeout: 3_000_000 }, async () => {
  await primary().query(SETUP);
  await readFrom(primary());
  await mirror(tasks);
  const kinds = Object.keys(EVENTS) as (keyof typeof EVENTS)[];
  const shuffled = kinds.map((kind) => ({ kind, rank: random.int(1e9) })).sort((a, b) => a.rank - b.rank);
  const played: string[] = [];
  for (const kind of [
    'lateCommit' as const,
    ...shuffled.map((each) => each.kind),
    ...Array.from({ length: seeds(12) }, () => pick([...kinds, 'migrate' as const])),
  ]) {
    played.push(kind);
    await EVENTS[kind]().catch((cause) => Promise.reject(new Error(`after ${played.join(', ')}`, { cause })));
    expect(await copied(), played.join(', ')).toEqual((await sql('select row from bank.full_read')).flat().map(normalized).sort());
    await expectCastsOfSource(played.join(', '));
  }
  await mirror(tasks);
  await primary().query(transferSql(quietId));
  const { a, b } = (await mirror(tasks)).tables;
  expect([a!.whyWhole, b!.whyWhole]).toEqual([undefined, undefined]);
  expect(await copied()).toEqual((await primary().query('select row from full_read')).map(({ row }) => normalized(row)).sort());
  expect(Number((await primary().query('select txid_current() as id'))[0]!.id)).toBeGreaterThan(2 ** 32);
});

it.skipIf(isLacking)('no table of a standby shows a transaction with many savepoints that commits during the read', async () => {
  const { standby } = postgres.servers;
  const names = ['first', 'second'];
  // Each view waits for the lock before it reads its rows.
  await primary().query(`create schema held; grant usage on schema held to reader; create table held.entries (n int);
    create function held.wait() returns boolean language sql as 'select true from pg_advisory_xact_lock_shared(1)';
    ${names.map((name) => `create view held.${name} as select n from held.entries where (select held.wait())`).join('; ')}`);
  const [writer, holder] = [await primary().connect(), await standby.connect()];
  await writer.query(`begin; ${'savepoint s; insert into held.entries values (1); release s;'.repeat(100)}`);
  await primary().query('insert into held.entries values (2)');
  await Promise.all([postgres.untilReplayed(), readFrom(standby), holder.query('select pg_advisory_lock(1)')]);
  const input = { connection: 'shop', tables: names.map((name) => `held.${name}`) };
  const running = mirror({ copy: { input, output: { schema: 'held' } } });
  await eventually(async () => expect(await standby.query('select from pg_locks where not granted')).not.toEqual([]), 60_000);
  await writer.query('commit').finally(writer.end);
  await postgres.untilReplayed().finally(holder.end);
  await running;
  for (const name of names) expect(await sql(`select n from held.${name}`)).toEqual([[2]]);
});
