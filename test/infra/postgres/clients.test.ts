/** What the clients of Postgres see during a failover. */
import { once } from 'node:events';
import { chown, stat, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { sql } from 'drizzle-orm';
import fc from 'fast-check';
import postgres from 'postgres';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { LOGIN_BARRIER } from '../../../infra/postgres/login-barrier.ts';
import { inTransaction, isDatabaseUnavailable, openDatabase } from '../../../services/base/database.ts';
import { verifiedUrl } from '../../../services/base/trust.ts';
import { certificateFor } from '../../helpers/certificate.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';

let server: TestPostgres;
let admin: postgres.Sql;

beforeAll(async () => {
  server = await withPostgres();
  admin = postgres(server.url, { max: 1 });
}, 60_000);
afterAll(async () => {
  await admin.end();
  await server.stop();
});

async function configure(name: string, value: string): Promise<void> {
  await admin.unsafe(`alter system set ${name} = '${value}'`);
  await admin`select pg_reload_conf()`;
  await eventually(async () => expect(await admin`select current_setting(${name}) as value`).toEqual([{ value }]));
}

/** @returns the certificate's file */
async function enableTls(): Promise<string> {
  const directory = (await admin`show data_directory`)[0]!.data_directory;
  const { uid, gid } = await stat(directory);
  const { cert, key } = await certificateFor('127.0.0.1');
  for (const [name, text] of Object.entries({ 'server.crt': cert, 'server.key': key })) {
    await writeFile(`${directory}/${name}`, text, { mode: 0o600 });
    await chown(`${directory}/${name}`, uid, gid);
  }
  await configure('ssl', 'on');
  return `${directory}/server.crt`;
}

test('wherever a proxy cuts connections, a pool reports an outage, recovers, and commits each transaction whole and at most once', async () => {
  const cuts = fc.sample(fc.record({ bytes: fc.noBias(fc.nat(7_000)), how: fc.constantFrom('end', 'resetAndDestroy') }), 40);
  const proxy = createServer({ noDelay: true }, (client) => {
    const cut = cuts.pop() ?? { bytes: Number.POSITIVE_INFINITY, how: 'end' as const };
    const backend = connect({ port: Number(new URL(server.url).port), host: '127.0.0.1', noDelay: true });
    client.on('close', () => backend.destroy());
    for (const [from, to] of [
      [client, backend],
      [backend, client],
    ] as const)
      from
        .on('error', () => {})
        .on('data', (data: Buffer) => {
          if (cut.bytes < 0) return;
          to.write(data.subarray(0, cut.bytes));
          cut.bytes -= data.length;
          if (cut.bytes < 0) client[cut.how]();
        });
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const { db, close } = openDatabase(
    verifiedUrl(`postgres://feitian@127.0.0.1:${(proxy.address() as AddressInfo).port}/postgres`, await enableTls()),
    { connectionsMax: 8 },
  );
  onTestFinished(() => close().then(() => void proxy.close()));
  await admin`create table pairs (id int)`;

  const write = (id: number): Promise<unknown> =>
    id % 2 === 0
      ? db.execute(sql`insert into pairs values (${id}), (${id})`)
      : inTransaction(db, async (tx) => {
          for (let i = 0; i < 2; i++) await tx.execute(sql`insert into pairs values (${id})`);
        });
  const outcomes: PromiseSettledResult<unknown>[] = [];
  while (cuts.length > 0 || outcomes.slice(-24).some(({ status }) => status === 'rejected'))
    outcomes.push(...(await Promise.allSettled(Array.from({ length: 24 }, (_, i) => write(outcomes.length + i)))));

  const counts = new Map((await admin`select id, count(*)::int from pairs group by id`).map(({ id, count }) => [id, count]));
  expect(new Set(counts.values())).toEqual(new Set([2]));
  expect(outcomes.filter((each, id) => (each.status === 'fulfilled' ? !counts.has(id) : !isDatabaseUnavailable(each.reason)))).toEqual([]);
}, 60_000);

test('a commit that no standby has stays hidden after a crash, until commits are confirmed again', async () => {
  const open = (database: string): postgres.Sql => postgres(server.url, { database, max: 1 });
  const template = open('template1');
  await template.unsafe(LOGIN_BARRIER).finally(() => template.end());
  await admin`create database guarded`;
  const [writer, reader] = [open('guarded'), open('guarded')];
  onTestFinished(async () => void (await Promise.all([writer, reader].map((each) => each.end({ timeout: 0 })))));
  const oneWaits = (): Promise<void> =>
    eventually(async () => expect(await admin`select from pg_stat_activity where wait_event = 'SyncRep'`).toHaveLength(1), 20_000);

  await writer`create table requests (id int)`;
  await configure('synchronous_standby_names', 'absent');
  // The checkpointer applies this setting. The server accepts a new connection only after it has told all of its processes.
  const probe = postgres(server.url, { max: 1 });
  await probe`select 1`.finally(() => probe.end());
  await admin`checkpoint`;
  const written = writer`insert into requests values (1)`.catch(isDatabaseUnavailable);
  await oneWaits();
  await server.kill();
  expect(await written).toBe(true);

  await server.start();
  const read = reader`select id from requests`.execute();
  await oneWaits();
  await configure('synchronous_standby_names', '');
  expect(await read).toEqual([{ id: 1 }]);
}, 60_000);
