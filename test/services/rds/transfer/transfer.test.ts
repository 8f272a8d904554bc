/** Imports from Postgres 15 into 18, and exports. pg_dump of both sides is the judge. test/cluster/databases/database-transfer.test.ts runs the commands. */
import { createReadStream, createWriteStream, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { quoted, quotedName } from '../../../../services/base/sql-quote.ts';
import { sealUrl } from '../../../../services/rds/client.ts';
import { withSql } from '../../../../services/rds/keeper/connect.ts';
import { applyRoles } from '../../../../services/rds/keeper/owner.ts';
import { compareRows } from '../../../../services/rds/transfer/compare-rows.ts';
import { exportDump } from '../../../../services/rds/transfer/export-dump.ts';
import { loadDump } from '../../../../services/rds/transfer/load-dump.ts';
import { planImport } from '../../../../services/rds/transfer/plan-import.ts';
import { publishStaging } from '../../../../services/rds/transfer/staging.ts';
import type { Transfer } from '../../../../services/rds/transfer/tool.ts';
import type { DumpSource } from '../../../../services/rds/transfer-contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { shop } from '../core/records.ts';
import { lacksServers, type Server, SHOP, startServer } from './servers.ts';

describe.skipIf(lacksServers())('a transfer', () => {
  const random = seededRandom(RUN_SEED);
  let source: Server;
  let target: Server;
  let transfer: Transfer;

  beforeAll(async () => {
    source = await startServer(15);
    target = await startServer(18);
    await source.psql('postgres', SHOP);
    const { bin, dir: sockets, port, runAs } = target;
    const files = { read: (path: string) => createReadStream(path, { highWaterMark: 20 + random.int(300) }), write: createWriteStream };
    const { signal } = new AbortController();
    transfer = { database: shop(), key: 'key', home: { sockets, runAs }, socket: { sockets, port }, bin, files, signal };
    await target.psql('postgres', 'create role shop');
    await applyRoles(transfer.socket, shop(), 'key');
  });
  const emptyTarget = async () => void (await target.psql('postgres', 'drop database if exists shop; create database shop owner shop'));
  beforeEach(emptyTarget);
  afterAll(() => Promise.all([source?.stop(), target?.stop()]));

  const addressOf = (database: string) => ({ sealedUrl: sealUrl('key', source.urlOf(database)) });
  const asUser = (user: string, sql: string) => target.psql(`dbname=shop user=${user}`, sql);
  async function fileOf(database: string, ...options: string[]) {
    await source.run('pg_dump', '--file=dump', ...options, database);
    return { file: join(source.dir, 'dump') };
  }
  async function importFrom(from: DumpSource) {
    const { oid, ...counts } = await loadDump(transfer, from);
    for (const _attempt of [1, 2]) expect(await publishStaging(transfer.socket, 'shop', oid)).toEqual([]);
    return counts;
  }

  test('in from an address and out again gives an equal dump, and keeps the locale, the settings and the roles', async () => {
    expect(await importFrom(addressOf('shop'))).toEqual({ tables: 3, rows: 150 });
    expect(
      await asUser('shop', "select 'z' < 'ä' and 'a' < 'B', count(*) from books.sales; show work_mem; alter role ann password 'x'"),
    ).toBe('t|50\n7MB');
    expect(await asUser('ann', 'select count(*) from items')).toBe('5');
    const file = join(target.dir, 'out.dump');
    expect(await exportDump(transfer, file)).toEqual({ tables: 3, rows: 150 });
    await target.psql('postgres', `drop database shop; drop role ann, readers, "Accounts Ü"; create database shop;\n\\i ${file}.roles.sql`);
    await target.run('pg_restore', '--exit-on-error', '--dbname=shop', file);
    expect(await target.dump('shop')).toBe(await target.dump(source.urlOf('shop')));
    expect(await asUser('ann', 'select count(*) from items')).toBe('5');
  });

  test.each([
    '--format=custom',
    '--clean --compress=1 --quote-all-identifiers --load-via-partition-root',
    '--create --clean --encoding=LATIN1',
  ])('takes a file of pg_dump %s', async (options) => {
    expect(await importFrom(await fileOf('shop', ...options.split(' ')))).toMatchObject({ rows: 150 });
    expect(await target.dump('shop')).toBe(await target.dump(source.urlOf('shop')));
  });

  test('keeps random names, bodies and values that look like parts of a dump', async () => {
    const pieces = [
      '\n',
      '\r\n',
      ';\n',
      '"',
      "'",
      '$$',
      '$_$',
      '--',
      '\\',
      'à',
      '字',
      ' ',
      '.',
      '\n\\.\n',
      '\nDROP x;\n',
      ' OWNER TO postgres;',
      '\nCOPY a.b  FROM stdin;\n',
    ];
    const text = (length: number) => Array.from({ length }, () => pieces[random.int(pieces.length)]).join('');
    const objects = Array.from({ length: 20 }, (_, i) => {
      const name = quotedName(`${i}${text(2)}`);
      return `create table ${name} (${quotedName(text(2))} text default ${quoted(text(5))}); insert into ${name} values (${quoted(text(5))}), ('\\.'), ('');
        comment on table ${name} is ${quoted(text(8))}; create function ${name}() returns int language sql as ${quoted(text(8))};`;
    });
    await source.psql('postgres', `create database odd owner shop;\n\\c odd shop\nset check_function_bodies = off; ${objects.join('\n')}`);
    const { file } = await fileOf('odd');
    for (const lineEnd of ['\n', '\r\n']) {
      writeFileSync(file, readFileSync(file, 'utf8').replaceAll('\n', lineEnd));
      await emptyTarget();
      expect(await importFrom({ file })).toEqual({ tables: 20, rows: 60 });
      expect(await target.dump('shop')).toBe(await target.dump(source.urlOf('odd')));
    }
  });

  test('gives the owner what belonged to the superuser, and names what does not move', async () => {
    await source.psql(
      'postgres',
      `create table t as select 1; create publication everything for all tables;
      create subscription feed connection 'dbname=none' publication p with (connect = false);
      create function f() returns event_trigger language plpgsql as 'begin end'; create event trigger audit on sql_drop execute function f()`,
    );
    expect((await planImport(transfer, addressOf('postgres'))).notes.map((note) => note.split(': ')[1]).sort()).toEqual([
      'audit',
      'everything',
      'feed',
    ]);
    for (const from of [addressOf('postgres'), await fileOf('postgres', '--no-owner')]) {
      await importFrom(from);
      expect(await asUser('shop', 'drop table t; drop function f; select count(subname) from pg_subscription')).toBe('0');
    }
  });

  test.each(['--format=plain', '--format=custom', '--compress=1'])('refuses a file of %s that is cut off', async (format) => {
    const { file } = await fileOf('shop', format);
    const bytes = readFileSync(file);
    writeFileSync(file, bytes.subarray(0, random.int(bytes.length - 150)));
    await expect(importFrom({ file })).rejects.toMatchObject({ code: 'TransferFailed' });
  });

  test('never replaces a table that a client has created meanwhile, and notices a missing row', async () => {
    const { oid } = await loadDump(transfer, addressOf('shop'));
    await asUser('shop', 'create table mine as select 1');
    await expect(publishStaging(transfer.socket, 'shop', oid)).rejects.toThrow('shop is not empty: it has the table public.mine');
    await expect(withSql(transfer.socket, (sql) => compareRows(sql, new Map([['public.mine', 2]])), 'shop')).rejects.toThrow(
      'but 2 in the dump',
    );
  });

  test('the owner creates roles, but gains nothing by them', async () => {
    await asUser(
      'shop',
      `create role "x'; alter role shop superuser; --"; comment on role "x'; alter role shop superuser; --" is 'feitian rds user: owner of shop'`,
    );
    await asUser('shop', "alter role shop password 'moves its row behind the other one'");
    await applyRoles(transfer.socket, shop(), 'key');
    await expect(asUser('shop', 'grant pg_execute_server_program to shop')).rejects.toThrow('permission denied');
  });
});
