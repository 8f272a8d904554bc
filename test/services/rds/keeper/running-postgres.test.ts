/** What a keeper does to a real Postgres that runs with the settings of a database. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { chown, mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { postgresPrograms } from '../../../../infra/setup/postgres.ts';
import type { Database } from '../../../../services/rds/contract.ts';
import { settingsOf } from '../../../../services/rds/core/postgres-settings.ts';
import type { PostgresSocket } from '../../../../services/rds/keeper/connect.ts';
import { type Home, writePrivateFile } from '../../../../services/rds/keeper/home.ts';
import { postgresProcesses } from '../../../../services/rds/keeper/kill-postgres.ts';
import { runInitdb } from '../../../../services/rds/keeper/make-data.ts';
import { watchActivity } from '../../../../services/rds/keeper/postgres-activity.ts';
import { readPostmasterState } from '../../../../services/rds/keeper/postmaster-file.ts';
import { HBA_FILE, withPrivatePostgres } from '../../../../services/rds/keeper/private-postgres.ts';
import { keepReadersGranted } from '../../../../services/rds/keeper/readers.ts';
import { samplePostgres } from '../../../../services/rds/keeper/sample.ts';
import { applyUsers } from '../../../../services/rds/keeper/users.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { lacksLinux } from '../../../helpers/requirements.ts';
import { shop } from '../core/records.ts';

let home: Home;
let socket: PostgresSocket;
let ended: Promise<unknown>;
const stopping = new AbortController();

beforeAll(async () => {
  const programs = await postgresPrograms();
  const [real, { runAs }] = [await realpath(await mkdtemp(join(tmpdir(), 'feitian-test-keeper-'))), programs];
  if (runAs) await chown(real, runAs.uid, runAs.gid);
  home = { real, sockets: real, at: (name) => join(real, String(name)), runAs, lost: new Promise(() => {}) };
  const files = { home, output: { write() {} }, bin: dirname(programs.postgres), directory: '18', signal: new AbortController().signal };
  // An older version number leaves out the sync of the whole file system.
  await runInitdb(files, 16);
  await writePrivateFile(home, HBA_FILE, 'local all all trust\n');
  await new Promise<void>((started, failed) => {
    ended = withPrivatePostgres(files, { ...settingsOf(shop()), fsync: 'off' }, (given) => {
      socket = given;
      started();
      return once(stopping.signal, 'abort');
    }).catch(failed);
  });
  await run('postgres', 'create role shop', 'postgres');
  await run('postgres', 'create database shop owner shop', 'postgres');
  await apply({});
}, 120_000);
afterAll(async () => {
  stopping.abort();
  await ended;
  await rm(home.real, { recursive: true });
});

/** @returns the first value of the last result */
async function run(user: string, statements: string, database = 'shop'): Promise<unknown> {
  const sql = postgres({ host: socket.sockets, port: socket.port, user, database, max: 1, onnotice() {} });
  try {
    return Object.values((await sql.unsafe(statements)).flat().at(-1) ?? {})[0];
  } finally {
    await sql.end({ timeout: 0 });
  }
}

function recordOf(users: Record<string, Database['users'][string]['access']>): Database {
  const all = Object.entries({ shop: 'owner' as const, ...users });
  return shop({ users: Object.fromEntries(all.map(([name, access]) => [name, { access, password: 0 }])) });
}
const apply = (users: Parameters<typeof recordOf>[0]): Promise<void> => applyUsers(socket, recordOf(users), 'key');

describe('a user with the access read', () => {
  const USERS = { report: 'read', importer: 'write', capture: 'replication' } as const;
  const SECRETS = ['* from pg_authid', '* from pg_shadow', 'subconninfo from pg_subscription', '* from pg_user_mapping'];

  async function expectDataAndNoSecrets(user: string): Promise<void> {
    expect(await run(user, 'select count(*)::int from "Odd ""one".orders')).toBe(2);
    for (const secret of SECRETS) await expect(run(user, `select ${secret}`)).rejects.toThrow('permission denied');
    await expect(run(user, 'set role pg_read_all_data')).rejects.toThrow('permission denied');
    await expect(run(user, 'delete from "Odd ""one".orders')).rejects.toThrow('permission denied');
  }

  beforeAll(() =>
    run(
      'shop',
      `create schema "Odd ""one"; create table "Odd ""one".orders as select generate_series(1, 2) as n;
      alter table "Odd ""one".orders enable row level security, force row level security;
      select lo_from_bytea(0, 'x'); alter database shop set role shop`,
    ),
  );

  test('that an earlier version made reads rows under row security, and no secrets', async () => {
    await run(
      'postgres',
      `create role old login; grant pg_read_all_data to old; comment on role old is 'feitian rds user: read of shop';
      create table by_admin as select 1`,
      'postgres',
    );
    await apply({ old: 'read' });
    await run('shop', 'alter database shop reset role');
    await expectDataAndNoSecrets('old');
    expect(await run('old', 'table by_admin', 'postgres')).toBe(1);
  });

  test('that is new does too', async () => {
    await apply(USERS);
    await expectDataAndNoSecrets('report');
    expect(await run('report', 'select count(*)::int from pg_largeobject')).toBe(1);
  });

  test.each(['shop', 'importer', 'capture', 'postgres'])('reads at once what %s creates', async (user) => {
    await run(user, `create schema by_${user}; create table by_${user}.t (n serial); insert into by_${user}.t default values`);
    expect(await run('report', `select n + last_value::int from by_${user}.t, by_${user}.t_n_seq`)).toBe(2);
  });

  test('reads a new database at once, and one from template0 after the next health check', async () => {
    const grant = keepReadersGranted(socket);
    await grant(recordOf(USERS), (await samplePostgres(socket)).databases);
    for (const template of ['template1', 'template0']) {
      await run('shop', `create database from_${template} template ${template}`);
      await run('shop', 'revoke all on schema public from public; create table t as select 1', `from_${template}`);
    }
    await run('shop', 'create schema s; create table s.t as select 1', 'from_template1');
    expect(await run('report', 'select 1 from s.t, public.t', 'from_template1')).toBe(1);
    await grant(recordOf(USERS), (await samplePostgres(socket)).databases);
    expect(await run('report', 'table t', 'from_template0')).toBe(1);
  });

  test('reads the tables of a role that was made by SQL, which can still be dropped', async () => {
    await run('postgres', 'create role other; grant create on schema public to other; set role other; create table others as select 1');
    await keepReadersGranted(socket)(recordOf(USERS), 'changed');
    expect(await run('report', 'table others')).toBe(1);
    await run('postgres', 'drop table others; revoke create on schema public from other; drop role other');
  });

  test('is under row security again with another access, and all users can be removed', async () => {
    await apply({ ...USERS, report: 'replication', importer: 'read' });
    expect(await run('report', 'select count(*)::int from "Odd ""one".orders')).toBe(0);
    await expectDataAndNoSecrets('importer');
    await apply({});
    expect(await run('postgres', `select count(*)::int from pg_roles where rolname in ('report', 'importer', 'capture')`)).toBe(0);
  });
});

describe.skipIf(lacksLinux())('the processes of Postgres', () => {
  test('have nothing in /dev/shm', async () => {
    // A backend of an earlier test may exit before it is read.
    const maps = await eventually(() => postgresProcesses(home).map((pid) => readFileSync(`/proc/${pid}/maps`, 'utf8')), 1_000);
    expect(maps.length).toBeGreaterThan(2);
    expect(maps.join().match(/\/dev\/shm\S*/g)).toBeNull();
  });

  test('are busy during a query, unless one of them stays frozen', async () => {
    const isBusy = watchActivity(home);
    await expect.poll(isBusy).toBe(false);
    const spinning = run('shop', 'do $$ begin loop end loop; end $$').catch(() => {});
    await expect.poll(() => run('postgres', `select 1 from pg_stat_activity where query like 'do $$%' and state = 'active'`)).toBe(1);
    await expect.poll(isBusy).toBe(true);
    const { pid } = (await readPostmasterState(home.at(18)))!;
    onTestFinished(async () => {
      process.kill(pid, 'SIGCONT');
      await run('postgres', `select pg_terminate_backend(pid) from pg_stat_activity where usename = 'shop'`);
      await spinning;
    });
    process.kill(pid, 'SIGSTOP');
    await expect.poll(isBusy).toBe(false);
  });
});
