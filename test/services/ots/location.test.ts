import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { MIGRATIONS_FOLDER, migrateDatabase } from '../../../infra/database.ts';
import { otsHost } from '../../../infra/roles/ots.ts';
import { isOtsMigration, migrateOts } from '../../../infra/roles/ots-migrations.ts';
import { type OpenDatabase, openDatabase, rows } from '../../../services/base/database.ts';
import { armFaultPoint } from '../../../services/base/fault-points.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { NOBODY } from '../../../services/kuafu/guard-contract.ts';
import { ensureSharedKey } from '../../../services/nuwa/client.ts';
import { UNKNOWN_SOURCE } from '../../../services/ots/core/requests/restore-table.ts';
import {
  type DatabaseBinding,
  followLocation,
  type LocationFollower,
  type LocationServices,
} from '../../../services/ots/location/follow-location.ts';
import { locationHandlers } from '../../../services/ots/location/handlers.ts';
import type { Call } from '../../../services/ots/ops/call.ts';
import { answerCall } from '../../../services/ots/ops/calls.ts';
import { insertTable } from '../../../services/ots/store/catalogue.ts';
import { limits, tables } from '../../../services/ots/tables.ts';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { keyPath } from '../../../services/rds/contract.ts';
import { emptyDraft } from '../../../services/rds/core/new-database.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { Harness } from '../nuwa/harness.ts';

/** The databases of RDS are records in Nuwa here, which all lead to the second Postgres. */
const harness = new Harness();
let server: TestPostgres;
let admin: OpenDatabase;
let parts: LocationServices;
let one: LocationFollower;
let two: LocationFollower;
let made = 0;

const follow = () => followLocation(parts, { countThrottled() {}, onConnected() {} });
const urlOf = (name: string): string => `postgres://${name}@127.0.0.1:${new URL(server.url).port}/${name}`;

async function addDatabase(name: string): Promise<void> {
  for (const text of [`create role ${name} login`, `create database ${name} owner ${name}`]) await admin.db.execute(sql.raw(text));
  const [id, port] = [`id${++made}`, Number(new URL(server.url).port)];
  await ensureSharedKey(parts.nuwa, keyPath(id));
  const draft = emptyDraft({ database: name, user: 'test' });
  await new DatabaseRecords(parts.nuwa).create({ ...draft, id, state: 'open', nodes: [], port, readPort: port, createdAtMs: 0 });
}

const context = { caller: NOBODY } as never;
const use = (database: string | null, force = false) =>
  locationHandlers(parts, one).use({ place: database === null ? null : { database, router: '127.0.0.1' }, force }, context);
const status = () => locationHandlers(parts, one).status({}, context);

async function call(connected: DatabaseBinding, action: string, request: object = {}): Promise<object> {
  const caller = { name: 'test', may: () => true };
  const front = { ...connected, cluster: 'local', log: silentLogger, nowMs: Date.now, wakeWork() {}, action, caller };
  return JSON.parse(await answerCall(front as unknown as Call, JSON.stringify(request)));
}

const KEY = { AttributeName: 'id', AttributeType: 'S', KeyType: 'HASH' };
const CARTS = { TableName: 'carts', KeySchema: [KEY], AttributeDefinitions: [KEY], BillingMode: 'PAY_PER_REQUEST' };
const ANN = { TableName: 'carts', Key: { id: { S: 'ann' } }, Item: { id: { S: 'ann' } } };
const AWAY = { code: 'ServiceUnavailable' };

beforeAll(async () => {
  const [own, other, nuwaServer] = await Promise.all([withPostgres(), withPostgres(), harness.server()]);
  server = other;
  await migrateDatabase(own.url);
  const database = openDatabase(own.url);
  admin = openDatabase(server.url);
  for (const close of [own.stop, other.stop, database.close, admin.close]) harness.onClose(close);
  parts = {
    cluster: 'local',
    nuwa: await harness.client(nuwaServer.address!),
    host: otsHost(harness.dir, undefined),
    own: { db: database.db, url: own.url },
    log: silentLogger,
    pangu: () => Promise.reject(new Error('there is no Pangu')),
  };
  await addDatabase('shop');
  [one, two] = await Promise.all([follow(), follow()]);
  harness.onClose(() => Promise.all([one.stop(), two.stop()]));
});
afterEach(async () => {
  await one.current.store.db.delete(tables);
  expect(await use(null)).toEqual({ place: null, tables: 0, problems: [] });
  await two.refresh();
});
afterAll(() => harness.close());

test('all frontends follow a switch, and one that has not noticed it neither creates a table nor misses one', async () => {
  const limit = { kind: 'key', name: 'FTKEY', reads: 5, writes: null } as const;
  await parts.own.db.insert(limits).values(limit);
  const late = two.current;
  expect(await use('shop')).toMatchObject({ place: { database: 'shop' }, tables: 0, problems: [] });
  await call(one.current, 'CreateTable', CARTS);
  await call(one.current, 'PutItem', ANN);
  for (const [action, request] of Object.entries({ CreateTable: CARTS, GetItem: ANN, ListTables: {} }))
    await expect(call(late, action, request), action).rejects.toMatchObject(AWAY);
  await eventually(async () => expect(await call(two.current, 'GetItem', ANN)).toEqual({ Item: ANN.Item }));
  expect(await parts.own.db.select().from(tables)).toEqual([]);
  expect(await two.current.store.db.select().from(limits)).toEqual([limit]);
  await expect(use(null, true)).rejects.toThrow('the database shop has 1 table (carts)');
});

test('a frontend that gets no calls follows a switch too', async () => {
  const atHome = two.current;
  await use('shop');
  await eventually(async () => expect(two.current).not.toBe(atHome));
});

test('a table that is being created stops a switch', async () => {
  let switched: Promise<unknown> | undefined;
  await parts.own.db.transaction(async (tx) => {
    await insertTable(tx, 'carts', UNKNOWN_SOURCE);
    switched = use('shop').catch((error) => error);
    await eventually(async () => expect(await rows(parts.own.db, sql`select from pg_locks where not granted`)).toHaveLength(1));
  });
  expect(await switched).toMatchObject({ code: 'ResourceInUseException' });
  await call(two.current, 'CreateTable', { ...CARTS, TableName: 'more' });
  expect(await status()).toEqual({ place: null, tables: 2, problems: [] });
});

test.each(['shop', null])('a switch that was interrupted is shown, and a switch to %s ends it', async (database) => {
  armFaultPoint('ots.switch.fenced', () => {
    throw new Error('killed');
  });
  await expect(use('shop')).rejects.toThrow();
  await expect(call(two.current, 'CreateTable', CARTS)).rejects.toMatchObject(AWAY);
  expect((await status()).problems).toEqual([expect.stringContaining('feitian ots use --own')]);
  await use(database);
  await call(one.current, 'CreateTable', CARTS);
});

test('while the database is away, frontends say so, also one that starts meanwhile', async () => {
  await use('shop');
  await call(one.current, 'CreateTable', CARTS);
  await call(one.current, 'PutItem', ANN);
  await server.kill();
  const started = await follow();
  harness.onClose(started.stop);
  await expect(started.refresh()).rejects.toThrow();
  for (const { current: present } of [one, started]) await expect(call(present, 'GetItem', ANN)).rejects.toMatchObject(AWAY);
  expect(await status()).toMatchObject({ problems: ['the database shop does not answer'] });
  await expect(use(null, true)).rejects.toMatchObject(AWAY);
  await server.start();
  await started.refresh();
  for (const { current: present } of [one, started])
    await eventually(async () => expect(await call(present, 'GetItem', ANN)).toEqual({ Item: ANN.Item }));
});

test('a new database with the name of the removed one is used only by force', async () => {
  await addDatabase('twice');
  await use('twice');
  const records = new DatabaseRecords(parts.nuwa);
  await records.remove(await records.get('twice'), 1);
  for (const text of ['drop database twice with (force)', 'drop role twice']) await admin.db.execute(sql.raw(text));
  await addDatabase('twice');
  expect((await status()).problems).toEqual([expect.stringContaining('is not the one that had them')]);
  await expect(call(one.current, 'GetItem', ANN)).rejects.toMatchObject(AWAY);
  await expect(use('twice')).rejects.toThrow('which was removed');
  expect(await use('twice', true)).toMatchObject({ tables: 0, problems: [] });
});

test('later migrations are applied once, and only those of OTS', async () => {
  await addDatabase('later');
  await migrateOts(urlOf('later'), { mayCreate: true });
  const folder = await mkdtemp(join(tmpdir(), 'feitian-test-migrations-'));
  const { db, close } = openDatabase(urlOf('later'));
  harness.onClose(() => close().then(() => rm(folder, { recursive: true })));
  await cp(MIGRATIONS_FOLDER, folder, { recursive: true });
  await writeFile(join(folder, '9999_ots_more.sql'), 'alter table ots.tables add more int;');
  await Promise.all([1, 2, 3].map(() => migrateOts(urlOf('later'), { mayCreate: false }, folder)));
  expect(await rows(db, sql`select more from ots.tables`)).toHaveLength(0);
  expect([...(await rows(db, sql`select nspname from pg_namespace where pg_get_userbyid(nspowner) = user`))]).toEqual([{ nspname: 'ots' }]);
});

test('migrations of the schema ots are in files of their own, with ots in the name', async () => {
  for (const file of (await readdir(MIGRATIONS_FOLDER)).filter((name) => name.endsWith('.sql'))) {
    const text = await readFile(join(MIGRATIONS_FOLDER, file), 'utf8');
    const schemas = new Set([...text.matchAll(/(?<!\.)"(\w+)"\."/g)].map(([, schema]) => schema));
    if (isOtsMigration(file) || schemas.has('ots')) expect([isOtsMigration(file), ...schemas], file).toEqual([true, 'ots']);
  }
});
