/** What a keeper checks and changes in files that have moved, on a real Postgres. A changed collation is one whose recorded version was overwritten. */
import { once } from 'node:events';
import { chown, mkdir, mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { postgresPrograms } from '../../../../infra/setup/postgres.ts';
import { suitableBuildIn } from '../../../../infra/setup/postgres-builds.ts';
import { reindexChangedCollations } from '../../../../services/archive/client.ts';
import { changedCollations } from '../../../../services/rds/core/build-mismatch.ts';
import { settingsOf } from '../../../../services/rds/core/postgres-settings.ts';
import { inDatabaseAt, type PostgresSocket } from '../../../../services/rds/keeper/connect.ts';
import { type Home, writePrivateFile } from '../../../../services/rds/keeper/home.ts';
import { inventoryOf } from '../../../../services/rds/keeper/inventory.ts';
import { runInitdb } from '../../../../services/rds/keeper/make-data.ts';
import { applyRoles, renameCopy } from '../../../../services/rds/keeper/owner.ts';
import { HBA_FILE, withPrivatePostgres } from '../../../../services/rds/keeper/private-postgres.ts';
import { revertUnstartable } from '../../../../services/rds/keeper/startable-settings.ts';
import { pauseSubscriptions, resumeSubscriptions } from '../../../../services/rds/keeper/subscriptions.ts';
import { readSystemSettings } from '../../../../services/rds/keeper/system-settings.ts';
import { verifyCopy } from '../../../../services/rds/keeper/verify-copy.ts';
import { rejectedParameters } from '../../../../services/rds/rejected-parameters.ts';
import { shop } from '../core/records.ts';

let home: Home;
let bin: string;
let socket: PostgresSocket;
let ended: Promise<unknown>;
const stopping = new AbortController();

beforeAll(async () => {
  const programs = await postgresPrograms();
  const [real, { runAs }] = [await realpath(await mkdtemp(join(tmpdir(), 'feitian-test-moved-'))), programs];
  if (runAs) await chown(real, runAs.uid, runAs.gid);
  home = { real, sockets: real, at: (name) => join(real, String(name)), runAs, lost: new Promise(() => {}) };
  bin = dirname(programs.postgres);
  const files = { home, output: { write() {} }, bin, directory: '18', signal: new AbortController().signal };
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
  await run('create role shop', 'postgres');
  await run('create database shop owner shop', 'postgres');
  await applyRoles(socket, shop(), 'key');
});
afterAll(async () => {
  stopping.abort();
  await ended;
  await rm(home.real, { recursive: true });
});

/** @returns the first value of the last result */
async function run(statements: string, database = 'shop', user = 'postgres'): Promise<unknown> {
  const sql = postgres({ host: socket.sockets, port: socket.port, user, database, max: 1, onnotice() {} });
  try {
    return Object.values((await sql.unsafe(statements)).flat().at(-1) ?? {})[0];
  } finally {
    await sql.end({ timeout: 0 });
  }
}

const age = (database?: string): Promise<unknown> => run(`update pg_collation set collversion = '1' where collprovider = 'i'`, database);
const changed = async (): Promise<string[]> => changedCollations(await inventoryOf(socket));
const adopt = (beforeRebuild?: () => Promise<void>): Promise<number> => reindexChangedCollations(inDatabaseAt(socket), beforeRebuild);

describe('a changed collation', () => {
  test('that only the body of a function names is found, and other indexes are left alone', async () => {
    await run(`create function is_early(text) returns bool immutable language plpgsql as 'begin return $1 < ''m'' collate "sv-x-icu"; end';
      create table words (id int primary key, word text unique); create index on words (is_early(word))`);
    await age();
    expect([await changed(), await adopt(), await changed()]).toEqual([['"sv-x-icu"'], 1, []]);
    await run('drop table words; drop function is_early');
  });

  test('stays changed for every build if its rebuild is interrupted', async () => {
    await run('create table names (name text collate "de-x-icu" primary key)');
    await age();
    await expect(adopt(() => Promise.reject(new Error('killed')))).rejects.toThrow('killed');
    expect((await inventoryOf(socket)).collations).toMatchObject([{ recorded: 'unknown' }]);
    expect([await adopt(), await changed()]).toEqual([1, []]);
    await run('drop table names');
  });

  test('is also found in a database that accepts no connections, which stays so', async () => {
    await run('create database frozen');
    await run('create table names (name text collate "de-x-icu" primary key)', 'frozen');
    for (const database of ['frozen', 'postgres']) await age(database);
    await run('alter database frozen allow_connections false');
    expect(await adopt()).toBe(1);
    expect(await run('select string_agg(datname, $$ $$ order by datname) from pg_database where not datallowconn')).toBe(
      'frozen template0',
    );
  });

  test('is refused if it puts rows in another partition', async () => {
    await run(`create collation letters (provider = icu, locale = 'de');
      create table names (name text collate letters) partition by range (name);
      create table early partition of names for values from (minvalue) to ('m'); create table late partition of names default;
      insert into names values ('ärger'), ('zoo');
      update pg_collation set colllocale = 'sv', collversion = '1' where collname = 'letters'`);
    await expect(adopt()).rejects.toThrow(/public\.early has 1 row that belongs in another partition/);
    await run('delete from early');
    expect([await adopt(), await changed()]).toEqual([0, []]);
    await run('drop table names; drop collation letters');
  });
});

describe('a trial restore fails', () => {
  test('on an invalid database', async () => {
    await run('create database half');
    await run(`update pg_database set datconnlimit = -2 where datname = 'half'`);
    await expect(verifyCopy(socket)).rejects.toThrow('the database half is invalid');
    await run('drop database half');
    await verifyCopy(socket);
  });

  test('on an index that is out of order, although the catalog has the right version', async () => {
    await run(`create collation letters (provider = icu, locale = 'de'); create table names (name text collate letters primary key);
      insert into names values ('ärger'), ('zoo');
      update pg_collation set (colllocale, collversion) = (select colllocale, collversion from pg_collation where collname = 'sv-x-icu')
      where collname = 'letters'`);
    await expect(verifyCopy(socket)).rejects.toThrow(/is corrupt: .* reindex index public\.names_pkey/);
    await run('drop table names; drop collation letters; drop schema feitian_amcheck cascade');
  });
});

test("a trial restore does not run an owner's function as a superuser", async () => {
  await run(
    `create function probe() returns int immutable language plpgsql
      as 'begin assert not (select rolsuper from pg_roles where rolname = current_user), ''ran as a superuser''; return 1; end';
    create table probed (id int); create index on probed ((id + probe()))`,
    'shop',
    'shop',
  );
  await expect(run('select count(*) from probed')).rejects.toThrow('ran as a superuser');
  await verifyCopy(socket);
  await run('drop table probed; drop function probe');
});

test('only the subscriptions that were paused are resumed', async () => {
  for (const name of ['"On"', 'off'])
    await run(`create subscription ${name} connection 'host=${home.real}' publication p with (connect = false)`);
  await run('alter subscription "On" enable');
  const enabled = () => run(`select string_agg(subname, ' ') from pg_subscription where subenabled`);
  await pauseSubscriptions(socket);
  await pauseSubscriptions(socket);
  expect(await enabled()).toBeNull();
  await resumeSubscriptions(socket);
  expect(await enabled()).toBe('On');
  await run('alter subscription "On" disable');
  await resumeSubscriptions(socket);
  expect(await enabled()).toBeNull();
});

test('the inventory names the unlogged tables that have rows, also while they are locked', async () => {
  await run('create unlogged table "Cache" as select 1 as n; create unlogged table unused (n int)');
  const holder = postgres({ host: socket.sockets, port: socket.port, user: 'postgres', database: 'shop', max: 1 });
  await holder.unsafe('begin; lock table "Cache"');
  expect((await inventoryOf(socket).finally(() => holder.end())).unloggedTables).toEqual(['shop.public."Cache"']);
  await run('drop table "Cache", unused');
});

test('a setting with which Postgres would not start returns to its last value, and the others stay', async () => {
  const own = await mkdtemp(join(home.real, 'stopped-'));
  await mkdir(join(own, 'data'));
  if (home.runAs) await chown(own, home.runAs.uid, home.runAs.gid);
  const stopped = { ...home, real: own, sockets: own, at: (name: string | number) => join(own, String(name)) };
  await writePrivateFile(stopped, HBA_FILE, 'local all all trust\n');
  const files = { home: stopped, output: { write() {} }, bin, directory: 'data', signal: new AbortController().signal };
  const start = async (...lines: string[]) => {
    await writePrivateFile(stopped, 'data/postgresql.auto.conf', lines.join('\n'));
    const notes = await revertUnstartable(files, settingsOf(shop()));
    return [notes, (await readSystemSettings(stopped, 'data')).map(({ line }) => line).sort()];
  };
  const [good, typo] = ["shared_preload_libraries = 'auto_explain'", "shared_preload_libraries = 'auto_explain, pg_stat_statments'"];
  expect(await start(good)).toEqual([[], [good]]);
  expect(await start(typo, "work_mem = '9MB'", "superuser_reserved_connections = '500'")).toEqual([
    [expect.stringMatching(/shared_preload_libraries.*"pg_stat_statments"/), expect.stringContaining('superuser_reserved_connections')],
    [good, "work_mem = '9MB'"],
  ]);
});

test('a build is asked for its parameters and extensions', async () => {
  const parameters = { work_mem: '8MB', old_snapshot_threshold: '1h', wal_compression: 'brotli', 'app.mode': "it's" };
  expect(await rejectedParameters(bin, parameters, home.runAs)).toEqual(['old_snapshot_threshold', 'wal_compression']);
  const withExtensions = (...extensions: string[]) => suitableBuildIn(bin, { version: 18, tools: false, extensions, runAs: home.runAs });
  expect([await withExtensions('citext'), await withExtensions('citext', 'postgis')]).toMatchObject([{ bin }, undefined]);
});

describe('the owner of a copy', () => {
  const recordOf = (name: string) =>
    shop({ name, users: { [name]: { access: 'owner', password: 1 }, importer: { access: 'write', password: 1 } } });

  test('is renamed if nothing depends on its name', async () => {
    expect(await renameCopy(socket, recordOf('first'), 'shop', 'key')).toEqual([]);
    expect(await run('select current_user', 'first', 'first')).toBe('first');
  });

  test('finds the schema "$user" by both names, also in a copy of the copy, and back under the first name', async () => {
    await run(`create schema first; create table items as select 1 as n; alter role first set work_mem = '7MB'`, 'first', 'first');
    for (const [from, to] of [
      ['first', 'second'],
      ['second', 'third'],
      ['third', 'first'],
    ] as const) {
      await renameCopy(socket, recordOf(to), from, 'key');
      for (const user of [to, 'importer']) expect(await run('select count(*)::int from items, first.items as same', to, user)).toBe(1);
      expect(await run('show work_mem', to, to)).toBe('7MB');
    }
  });
});
